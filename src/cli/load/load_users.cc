#include "cli/load/load_users.h"

#include <algorithm>
#include <sstream>
#include <string_view>
#include <utility>

#include "access/password.h"
#include "access/users.h"
#include "base/ascii.h"
#include "base/text.h"
#include "cli/common/output.h"
#include "cli/load/load_survey.h"
#include "resp/registry/access_request.h"

namespace ram::cli {
namespace {

// Returns rules for `default` that do what `given` do, with one exception: if they reset the user
// and give it no password, it keeps the passwords that it has in the target. A dump does not
// contain the passwords of a --password-file, and those of version 0.2.0 say `nopass` instead.
// With `needs_password`, the user also loses a `nopass` that it has in the target.
std::vector<std::string> keeping_default_passwords(const std::vector<std::string>& given,
                                                   bool needs_password) {
  const std::vector<std::string_view> words(given.begin(), given.end());
  access::Rules rules;
  if (words.empty() || !is_word(words[0], "RESET") ||
      !rules.change(words, resp::catalogue()).ok()) {
    return given;
  }
  std::vector<std::string> safe = {"resetkeys", "resetchannels", "alldbs", "clearselectors"};
  if (!rules.passwords.empty()) {
    safe.emplace_back("nopass");  // removes the stored passwords, and ends with the first new one
  } else if (needs_password || !rules.needs_no_password) {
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

bool is_doubtful_nopass(resp::Words dump_command) {
  // Later versions write users behind RAM.IN.
  return is_user(dump_command) && dump_command[2] == access::kDefaultUser &&
         std::ranges::find(dump_command, "nopass") != dump_command.end();
}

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
  // Each user's rules are merged into one command, because the first of several might lock the
  // loader out.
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
                         std::map<std::string, uint64_t>& left_out) const {
  std::vector<std::string_view> words = {"ACL", "SETUSER", name};
  const bool is_default = name == access::kDefaultUser;
  // If the load runs as `default`, that user can already grant itself any right, so its new rules
  // open nothing. Otherwise they might switch on a `default` that has no password in the target.
  const bool needs_password = doubts_nopass_ && own_ != access::kDefaultUser;
  const Rules sent = is_default ? keeping_default_passwords(rules, needs_password) : rules;
  words.insert(words.end(), sent.begin(), sent.end());
  const Status taken = target.write("0", words, "", "");
  if (!taken.ok()) ++left_out["user " + printable(name) + ": " + taken.message()];
  if (!taken.ok() || !is_default || !doubts_nopass_) return;
  note(
      "load",
      std::string("version 0.2.0 wrote this dump, which does not show whether 'default' needed a "
                  "password; ") +
          (needs_password
               ? "it needs one now: use --password-file, or ACL SETUSER default >PASSWORD or nopass"
               : "it keeps the passwords that it has in this cluster, so if it has none, it needs "
                 "none: set one with --password-file"));
}

}  // namespace ram::cli
