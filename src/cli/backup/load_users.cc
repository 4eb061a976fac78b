#include "cli/backup/load_users.h"

#include <sstream>
#include <string_view>
#include <utility>

#include "access/password.h"
#include "access/users.h"
#include "base/ascii.h"
#include "base/text.h"
#include "cli/backup/load_survey.h"
#include "resp/registry/access_request.h"

namespace ram::cli {
namespace {

// Returns rules for `default` that do what `given` do, with one exception: if they reset the user
// and give it no password, it keeps the passwords that it has in the target. A dump does not
// contain the passwords of a --password-file, and those of version 0.2.0 say `nopass` instead.
std::vector<std::string> keeping_default_passwords(const std::vector<std::string>& given) {
  const std::vector<std::string_view> words(given.begin(), given.end());
  access::Rules rules;
  if (words.empty() || !is_word(words[0], "RESET") ||
      !rules.change(words, resp::catalogue()).ok()) {
    return given;
  }
  std::vector<std::string> safe = {"resetkeys", "resetchannels", "alldbs", "clearselectors"};
  if (!rules.passwords.empty()) {
    safe.emplace_back("nopass");  // removes the stored passwords, and ends with the first new one
  } else if (!rules.needs_no_password) {
    // No rule ends `nopass` and keeps the passwords, but adding one and removing it again does.
    const std::string hash = access::random_digits(64);
    safe.insert(safe.end(), {"#" + hash, "!" + hash});
  }
  rules.needs_no_password = false;
  std::istringstream text(rules.text());
  for (std::string word; text >> word;) safe.push_back(word);
  return safe;
}

}  // namespace

resp::Words translate_acl_line(resp::Words words, std::vector<std::string_view>& storage) {
  if (words.size() < 2 || !is_word(words[0], "USER")) return words;
  storage = {"ACL", "SETUSER", words[1], "reset"};
  storage.insert(storage.end(), words.begin() + 2, words.end());
  return storage;
}

LastUsers::LastUsers(std::string own)
    : own_(own.empty() ? std::string(access::kDefaultUser) : std::move(own)) {}

bool LastUsers::has(resp::Words words) const {
  return is_user(words) && (words[2] == own_ || words[2] == access::kDefaultUser);
}

void LastUsers::keep(resp::Words words) {
  // One command in the end: after the first of several it might be shut out.
  Rules& rules = kept_[std::string(words[2])];
  for (const std::string_view rule : words.subspan(3)) {
    if (is_word(rule, "RESET")) rules.clear();
    rules.emplace_back(rule);
  }
}

void LastUsers::take(LoadTarget& target, std::map<std::string, uint64_t>& left_out) const {
  for (const auto& [name, rules] : kept_) {
    if (name != own_) take_one(name, rules, target, left_out);
  }
  const auto own = kept_.find(own_);
  if (own != kept_.end()) take_one(own->first, own->second, target, left_out);
}

void LastUsers::take_one(const std::string& name, const Rules& rules, LoadTarget& target,
                         std::map<std::string, uint64_t>& left_out) {
  std::vector<std::string_view> words = {"ACL", "SETUSER", name};
  const Rules sent = name == access::kDefaultUser ? keeping_default_passwords(rules) : rules;
  words.insert(words.end(), sent.begin(), sent.end());
  const Status taken = target.write("0", words, "");
  if (!taken.ok()) ++left_out["user " + printable(name) + ": " + taken.message()];
}

}  // namespace ram::cli
