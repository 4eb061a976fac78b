ram_layer(NAME options SOURCES field_names.cc option_table.cc option_text.cc spelling.cc units.cc
  DEPENDS base)
ram_test(NAME options
  SOURCES option_table_test.cc option_text_test.cc spelling_test.cc units_test.cc
  DEPENDS options)
