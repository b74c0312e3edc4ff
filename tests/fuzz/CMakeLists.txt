find_package(nlohmann_json REQUIRED)

set(fuzzers commands_fuzz.cc dynamodb_fuzz.cc expressions_fuzz.cc frames_fuzz.cc gossip_fuzz.cc http_fuzz.cc lua_fuzz.cc partiql_fuzz.cc
  rdb_fuzz.cc record_fuzz.cc resp_fuzz.cc target.cc tokens_fuzz.cc transaction_fuzz.cc typed_key.cc fuzzer.cc
  documents_fuzz.cc groups_fuzz.cc rows_fuzz.cc ../tools/rdb/writer.cc ../wire/messages.cc)

eddy_test(fuzz_replay_test IN fuzz_replay_test SOURCES ${fuzzers} partiql_mutation_test.cc replay_test.cc LINKS eddy_server)

if(EDDY_SANITIZE MATCHES fuzzer)
  # Single sources of the large libraries, so that the fuzz preset need not instrument those whole.
  eddy_library(fuzz_parsers
    SOURCES ../../server/api/changes/change_position.cc ../../server/api/http/http_conditions.cc ../../server/api/http/http_message.cc
            ../../server/api/http/data/frames.cc ../../server/api/http/http_json.cc ../../server/api/json_input.cc
            ../../server/api/redis/connection/resp_parser.cc ../../storage/records/key.cc ../../storage/records/record_codec.cc
          ../../storage/records/record_patch.cc
            ../../storage/features/voted/chunk_log.cc ../../storage/features/voted/outcomes.cc ../../storage/features/voted/voted.cc
    LINKS eddy_dynamodb_requests eddy_expressions eddy_gossip eddy_lua eddy_rdb eddy_types eddy_wire eddy_http_parser
          nlohmann_json::nlohmann_json)
  add_executable(eddy-fuzz)
  eddy_sources(eddy-fuzz ${fuzzers})
  target_link_libraries(eddy-fuzz PRIVATE fuzz_parsers)
  target_compile_definitions(eddy-fuzz PRIVATE EDDY_TESTS_DIR="${PROJECT_SOURCE_DIR}/tests")
  target_link_options(eddy-fuzz PRIVATE -fsanitize=fuzzer)
endif()
