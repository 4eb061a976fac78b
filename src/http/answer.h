// The answer to an HTTP request.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace ram::http {

struct Answer {
  int code = 200;
  std::string_view type = "text/plain; charset=utf-8";
  std::string body;
  std::map<std::string, std::string> headers;  // besides the common headers
};

inline Answer one_line(int code, std::string_view line) {
  Answer answer{.code = code};
  answer.body.append(line).push_back('\n');
  return answer;
}

}  // namespace ram::http
