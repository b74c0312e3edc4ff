# Values and expressions.
eddy_library(eddy_expressions
  SOURCES condition.cc expression.cc expression_mistakes.cc expression_parser.cc expression_tokens.cc key_condition.cc
          number.cc placeholders.cc reserved_words.cc update.cc value.cc
  LINKS eddy_base fmt::fmt)

# Items as the store keeps them.
eddy_library(eddy_items
  SOURCES item_command.cc item_delta.cc item_edit.cc item_events.cc item_key.cc receipts.cc stored_item.cc
          stream_batch.cc
  LINKS eddy_expressions eddy_lattice fmt::fmt)
