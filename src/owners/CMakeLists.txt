ram_layer(NAME owners SOURCES owners.cc DEPENDS base)
ram_test(NAME owners SOURCES owners_test.cc DEPENDS owners)
