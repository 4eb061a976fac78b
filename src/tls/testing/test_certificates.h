// Certificates for tests, made when they are needed.
#pragma once

#include <string>

namespace ram::tls {

struct Issued {
  std::string certificate;  // PEM
  std::string key;          // PEM
};

struct Subject {
  std::string name;              // common name; empty: none
  std::string uses;              // extendedKeyUsage: "serverAuth"; empty: not stated
  std::string hosts = "DNS:n1";  // subjectAltName
  bool is_weak = false;          // its key is of another kind, and too short for OpenSSL
  long seconds = 3600;           // until it expires; negative: expired
};

class TestAuthority {
 public:
  // A root, unless there is an `issuer`.
  explicit TestAuthority(const std::string& name = "authority", long seconds = 86'400,
                         const TestAuthority* issuer = nullptr);
  // With the same name and key.
  TestAuthority renewed(long seconds, const TestAuthority* issuer = nullptr) const;
  Issued issue(const Subject& subject) const;
  const std::string& certificate() const { return own_.certificate; }

 private:
  std::string name_;
  Issued own_;
};

}  // namespace ram::tls
