find_package(nlohmann_json REQUIRED)

# Single sources of the large libraries, so that the fuzz preset need not instrument those whole.
eddy_library(fuzz_parsers
  SOURCES ../../server/changes/change_position.cc ../../server/http/http_conditions.cc ../../server/http/http_message.cc
          ../../server/resp/resp_parser.cc ../../storage/key.cc ../../storage/record_codec.cc ../../storage/record_patch.cc
          ../../storage/voted/chunk_log.cc ../../storage/voted/voted.cc
          ../tools/rdb/writer.cc ../wire/messages.cc
  LINKS eddy_dynamodb_requests eddy_expressions eddy_gossip eddy_lua eddy_rdb eddy_types eddy_wire eddy_http_parser nlohmann_json::nlohmann_json)

eddy_library(fuzz_targets
  SOURCES commands_fuzz.cc dynamodb_fuzz.cc expressions_fuzz.cc frames_fuzz.cc gossip_fuzz.cc http_fuzz.cc lua_fuzz.cc rdb_fuzz.cc
          record_fuzz.cc resp_fuzz.cc target.cc tokens_fuzz.cc transaction_fuzz.cc typed_key.cc
  LINKS fuzz_parsers)
target_compile_definitions(fuzz_targets PUBLIC EDDY_TESTS_DIR="${PROJECT_SOURCE_DIR}/tests")

# An object in every preset, so that CI compiles and lints it.
add_library(fuzz_entry OBJECT fuzzer.cc)
target_link_libraries(fuzz_entry PUBLIC fuzz_targets)

if(EDDY_SANITIZE MATCHES fuzzer)
  add_executable(eddy-fuzz)
  target_link_libraries(eddy-fuzz PRIVATE fuzz_entry)
  target_link_options(eddy-fuzz PRIVATE -fsanitize=fuzzer)
else()
  eddy_test(fuzz_replay_test SOURCES replay_test.cc LINKS fuzz_targets)
  # The replay takes longer to optimise than to run.
  foreach(target fuzz_parsers fuzz_targets fuzz_entry fuzz_replay_test)
    target_compile_options(${target} PRIVATE -O0 -U_FORTIFY_SOURCE)
  endforeach()
endif()
