# For clients, who only read what commands answer.
eddy_library(eddy_replies SOURCES key_steps_client.cc reply.cc version_of_dots.cc LINKS eddy_base eddy_lattice fmt::fmt)
eddy_library(eddy_types
  SOURCES commands/bit_fields.cc commands/bits.cc chunks/chunk_book.cc chunks/chunk_edit.cc chunks/chunked_key.cc chunks/chunks.cc
          collection.cc command.cc structures/common_subsequence.cc commands/conditional.cc commands/key_request.cc contents.cc edit_series.cc elements.cc expiry.cc
          commands/geo.cc commands/geo_search.cc structures/geohash.cc commands/hashes.cc commands/hyperloglogs.cc key_steps.cc
          commands/keys.cc structures/list_position.cc commands/lists.cc commands/locks.cc structures/number.cc overlay.cc reach.cc
          structures/registers.cc structures/scores.cc commands/sets.cc
    structures/blind_update.cc structures/group_position.cc structures/stream_writers.cc
    commands/sorted_sets.cc structures/stream.cc commands/stream_groups.cc commands/stream_infos.cc commands/streams.cc commands/strings.cc
          traits.cc transfer.cc verdicts.cc version.cc whole.cc structures/score_order.cc chunks/chunked_stream.cc chunks/chunked_trim.cc
          chunks/chunked_slices.cc
    chunks/chunk_ranks.cc chunks/chunk_summary.cc
    chunks/chunked_counting.cc structures/packed_members.cc
    chunks/chunked_listing.cc chunks/chunked_pending.cc
    chunks/chunked_doubles.cc chunks/deleted_dots.cc chunks/doubled_elements.cc
    chunks/chunked_changes.cc chunks/chunked_view.cc excerpt_edit.cc
    chunks/contents_change.cc chunks/own_reach.cc chunks/pending_search.cc chunks/view_marks.cc
    commands/items.cc commands/list_claims.cc string_notes.cc structures/blind_additions.cc structures/confirmed_increments.cc
  LINKS eddy_replies eddy_base eddy_items eddy_lattice fmt::fmt)
