#include "access/password_file.h"

#include <algorithm>

#include "base/saved_text.h"

namespace ram::access {
namespace {

constexpr size_t kFileBytesMax = size_t{64} << 10;

}  // namespace

std::vector<std::string> passwords_in(std::string_view text) {
  std::vector<std::string> passwords;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    const size_t first = line.find_first_not_of(" \t");
    if (first != std::string_view::npos && line[first] != '#') passwords.emplace_back(line);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return passwords;
}

Result<std::vector<std::string>> read_passwords(const std::string& path, std::string* warning) {
  const Result<std::string> text = read_text_file(path, kFileBytesMax);
  if (!text.ok()) return Status::invalid(path + " " + text.status().message());
  if (warning != nullptr) *warning = doubtful_comment(*text);
  std::vector<std::string> passwords = passwords_in(*text);
  if (!passwords.empty()) return passwords;
  if (text->find('#') != std::string::npos) {
    return Status::invalid(path + " has no password: lines that begin with # are comments");
  }
  return Status::invalid(path + " is empty; write a password on its first line");
}

}  // namespace ram::access
