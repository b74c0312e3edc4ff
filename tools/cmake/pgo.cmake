# The two compilations of the preset pgo. Both use one build directory, because g++ keeps a unit's profile beside its object file
# and identifies private functions by the unit's path.
#
# No single function takes more than a few percent of a request, so packages and the image use link-time and profile-guided
# optimisation, which saves about a tenth of the CPU time. The preset pgo trains eddyd with tools/bench/train.py. That build takes
# three times as long as release, which ./dev up and the tests use.
#
# Two builds of one commit differ, because the counts do, and g++ accepts a stored profile only for the same sources and compiler.
# --preset release gives a reproducible package.
set(EDDY_PROFILE "" CACHE STRING "generate: count what runs; use: optimise by those counts and at link time; empty for neither")
if(NOT EDDY_PROFILE)
  return()
endif()
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  message(FATAL_ERROR "The profile-guided build needs g++. With another compiler, use --preset release.")
endif()

if(EDDY_PROFILE STREQUAL generate)
  target_compile_options(eddy_options INTERFACE -fprofile-generate -fprofile-update=prefer-atomic)
  target_link_options(eddy_options INTERFACE -fprofile-generate)
elseif(EDDY_PROFILE STREQUAL use)
  # Without partial training, code that the training did not run, such as repair, would be optimised for size.
  set(flags -flto=auto -fprofile-use -fprofile-partial-training)
  target_compile_options(eddy_options INTERFACE ${flags})
  target_link_options(eddy_options INTERFACE ${flags})
else()
  message(FATAL_ERROR "EDDY_PROFILE is generate or use, not '${EDDY_PROFILE}'.")
endif()
# Which warnings g++ finds depends on the profile, which differs from run to run. The release build has checked the same sources.
target_compile_options(eddy_options INTERFACE -Wno-error)
