// Fuzzes ACL rules and password files. Both parsers must terminate, and printed rules must parse to
// the same rules.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <vector>

#include "access/password_file.h"
#include "access/rights.h"
#include "access/rules.h"
#include "access/testing/test_catalogue.h"

namespace {

using ram::access::Rules;
using ram::access::test_catalogue;

void check(const Rules& rules) {
  const ram::Result<Rules> read = Rules::read(rules.text());
  if (!read.ok() || !(*read == rules)) std::abort();
  const ram::access::Rights rights(rules, test_catalogue());
  const ram::access::KeyUse keys[] = {{"key"}};
  (void)rights.check({.command = 0, .keys = keys});
}

}  // namespace

// Each line is a rule.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view text(reinterpret_cast<const char*>(data), size);
  (void)ram::access::passwords_in(text);
  if (const ram::Result<Rules> read = Rules::read(text); read.ok()) check(*read);
  Rules rules;
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    words.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  if (rules.change(words, test_catalogue()).ok()) check(rules);
  return 0;
}
