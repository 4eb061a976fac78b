# Who asks a node (users.cc) links api, or what its own tests have in the place of that.
ram_layer(NAME access
  SOURCES base64.cc catalogue.cc password.cc password_file.cc rights.cc rules.cc users.cc
  DEPENDS tls base
  PRIVATE_THIRD_PARTY openssl)
ram_test(NAME access SOURCES password_file_test.cc rights_test.cc rules_test.cc DEPENDS access api)
