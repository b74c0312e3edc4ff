find_package(PkgConfig REQUIRED)
pkg_check_modules(LZF REQUIRED IMPORTED_TARGET liblzf)

eddy_library(eddy_rdb
  SOURCES checksum.cc file.cc gathered.cc input.cc module_value.cc packed.cc sketch.cc stream_value.cc value.cc
          encoder.cc stream_encoder.cc
  LINKS eddy_types eddy_lattice eddy_base fmt::fmt PkgConfig::LZF)
