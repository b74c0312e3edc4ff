# Values and expressions.
eddy_library(eddy_expressions SOURCES value.cc LINKS eddy_base fmt::fmt)

# Items as the store keeps them.
eddy_library(eddy_items SOURCES item_key.cc LINKS eddy_expressions eddy_lattice)
