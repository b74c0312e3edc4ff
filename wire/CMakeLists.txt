set(schema ${CMAKE_CURRENT_SOURCE_DIR}/eddy.fbs)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/eddy_generated.h)
add_custom_command(
  OUTPUT ${generated}
  COMMAND flatbuffers::flatc --cpp --scoped-enums -o ${CMAKE_CURRENT_BINARY_DIR} ${schema}
  DEPENDS ${schema}
  COMMENT "Compiling wire/eddy.fbs")

eddy_library(eddy_wire
  SOURCES admin_codec.cc client_codec.cc client_message.cc context_token.cc encoder.cc frame.cc key_list_codec.cc
          peer_codec.cc peer_message.cc session_token.cc equal_siblings.cc named_quorum.cc
          bodies/cluster_codec.cc bodies/command_codec.cc bodies/quorum_codec.cc bodies/region_codec.cc bodies/repair_codec.cc
          bodies/hello_codec.cc status_codec.cc status_layout.cc fixed_layout.cc ${generated}
          rows/index_entry.cc rows/row_page.cc
  LINKS eddy_base eddy_lattice eddy_ring flatbuffers::flatbuffers)

add_subdirectory(tls)
