#include "tls/credentials.h"

#include <gtest/gtest.h>

#include <fstream>

#include "base/log.h"

namespace ram::tls {
namespace {

// The credentials that were read before stay in use until the file is complete.
TEST(Credentials, AnEmptyFileIsOneThatIsBeingWritten) {
  const std::string path = testing::TempDir() + "empty.pem";
  std::ofstream(path).flush();
  NoLog log;
  EXPECT_EQ(read_credentials({.certificate = path}, log).status().message(),
            "tls-cert: " + path + " is empty");
  EXPECT_EQ(read_credentials({.authorities = path}, log).status().message(),
            "tls-ca: " + path + " is empty");
}

}  // namespace
}  // namespace ram::tls
