# For clients, who only read what commands answer.
eddy_library(eddy_replies SOURCES key_steps_client.cc reply.cc version_of_dots.cc LINKS eddy_base eddy_lattice fmt::fmt)
eddy_library(eddy_types
  SOURCES bit_fields.cc bits.cc chunk_book.cc chunk_edit.cc chunked_key.cc chunks.cc collection.cc command.cc common_subsequence.cc conditional.cc contents.cc edit_series.cc elements.cc expiry.cc geo.cc geo_search.cc geohash.cc hashes.cc hyperloglogs.cc key_steps.cc keys.cc list_position.cc lists.cc locks.cc number.cc overlay.cc reach.cc registers.cc scores.cc sets.cc
    sorted_sets.cc stream.cc stream_groups.cc stream_infos.cc streams.cc strings.cc traits.cc transfer.cc verdicts.cc version.cc whole.cc score_order.cc chunked_stream.cc
    chunked_changes.cc chunked_view.cc excerpt_edit.cc
  LINKS eddy_replies eddy_base eddy_lattice fmt::fmt)
