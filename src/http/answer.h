// The answer to an HTTP request.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace ram::http {

struct Answer {
  int code = 200;
  std::string_view type = "text/plain; charset=utf-8";
  std::string body;
  std::map<std::string, std::string> headers;  // beside those that all have
};

inline Answer one_line(int code, std::string line) {
  return {.code = code, .body = std::move(line) + "\n"};
}

}  // namespace ram::http
