ram_folder(
  SOURCES access_request.cc command_arguments.cc command_categories.cc command_help.cc
          command_table.cc key_uses.cc missing_commands.cc
  TESTS command_arguments_test.cc command_table_test.cc)
