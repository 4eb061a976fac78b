// A fixture with two clients. Usually one listens for the effects of the other's commands.
#pragma once

#include <string>
#include <string_view>

#include "resp/testing/test_support.h"

namespace ram::resp {

class ListenersTest : public FrontTest {
 protected:
  // The part of a received line that tests compare.
  virtual std::string_view told(std::string_view line) const { return line; }

  // Formats replies for reading: strings appear without their lengths.
  std::string brief(std::string_view bytes) const {
    std::string text;
    while (!bytes.empty()) {
      const size_t end = bytes.find("\r\n");
      const std::string_view line = bytes.substr(0, end);
      bytes.remove_prefix(end + 2);
      if (line.starts_with("$") && line != "$-1") continue;
      text.append(text.empty() ? "" : " ").append(told(line));
    }
    return text;
  }
  std::string say(TestClient& client, std::string_view line) {
    return brief(ask(client, std::string(line) + "\r\n"));
  }
  std::string heard(TestClient& client) { return brief(client.replies()); }

  TestClient& one = connect();
  TestClient& two = connect();
};

}  // namespace ram::resp
