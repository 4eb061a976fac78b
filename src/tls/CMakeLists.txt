ram_layer(NAME tls
  SOURCES bundle.cc context.cc credentials.cc live_context.cc openssl.cc secrets.cc
          session.cc sha256.cc validity.cc
  DEPENDS base
  PRIVATE_THIRD_PARTY openssl)

ram_test(NAME tls
  SOURCES credentials_test.cc live_context_test.cc secrets_test.cc session_test.cc
          validity_test.cc testing/test_certificates.cc
  DEPENDS tls THIRD_PARTY openssl)
