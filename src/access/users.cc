#include "access/users.h"

#include <algorithm>
#include <utility>

#include "access/password.h"
#include "api/server_port.h"
#include "base/ascii.h"
#include "base/reason.h"

namespace ram::access {

User::User(std::string its_name, std::string its_session, Rules its_rules,
           const Catalogue& catalogue)
    : name(std::move(its_name)),
      session(std::move(its_session)),
      rules(std::move(its_rules)),
      rights(rules, catalogue) {}

bool User::may_run(std::string_view command, const Catalogue& catalogue) const {
  const std::optional<size_t> found = catalogue.find(command);
  return found && rights.may_run(*found);
}

bool accepts(const User& user, std::string_view password) {
  return user.rules.needs_no_password || is_one_of(hash_of(password), user.rules.passwords);
}

bool are_users_known(const Status& barrier, bool has_state) {
  return barrier.ok() || barrier.code() == Code::kUnavailable ||
         (has_state && reason_of(barrier) == Reason::kNotJoined);
}

Account Account::read(std::string_view text) {
  const size_t end = std::min(text.find(' '), text.size());
  Result<Rules> rules = Rules::read(text.substr(std::min(end + 1, text.size())));
  // Rules that cannot be parsed grant no rights.
  return {std::string(text.substr(0, end)), rules.ok() ? std::move(*rules) : Rules()};
}

std::optional<Account> Users::account(std::string_view name,
                                      const std::optional<Found>& found) const {
  std::optional<Account> account;
  if (found) account = Account::read(found->value);
  if (name != kDefaultUser) return account;
  if (!account) account = Account{{}, Rules::allow_everything()};
  const std::lock_guard lock(mutex_);
  if (!passwords_.empty()) account->rules.needs_no_password = false;
  for (const std::string& hash : passwords_) {
    std::vector<std::string>& all = account->rules.passwords;
    if (std::ranges::find(all, hash) == all.end()) all.push_back(hash);
  }
  return account;
}

std::optional<Account> Users::account(const Moment& moment, std::string_view name) const {
  return account(name, find_user_row(moment, name));
}

std::shared_ptr<const User> Users::user(std::string_view name,
                                        std::optional<Account> account) const {
  if (!account || !account->rules.is_on) return nullptr;
  return std::make_shared<const User>(std::string(name), std::move(account->session),
                                      std::move(account->rules), catalogue_);
}

std::shared_ptr<const User> Users::find(std::string_view name) const {
  return user(name, account(node_.moment(), name));
}

std::shared_ptr<const User> Users::log_in(std::string_view name, std::string_view password) const {
  std::shared_ptr<const User> user = find(name);
  return user != nullptr && accepts(*user, password) ? user : nullptr;
}

bool Users::lets_anybody_in() const {
  const std::optional<Account> anybody = account(node_.moment(), kDefaultUser);
  return anybody->rules.is_on && anybody->rules.needs_no_password;
}

bool Users::has_room() const {
  return node_.attempt().size(kUsersTable) < kUsersMax;
}

bool Users::has_passwords() const {
  const std::lock_guard lock(mutex_);
  return !passwords_.empty();
}

bool Users::would_revoke_password(std::span<const std::string_view> words,
                                  const Rules& after) const {
  const std::lock_guard lock(mutex_);
  bool resets = false;
  for (const std::string_view word : words) {
    if (word.starts_with('<') && is_one_of(hash_of(word.substr(1)), passwords_)) return true;
    if (word.starts_with('!') && std::ranges::count(passwords_, word.substr(1)) != 0) return true;
    if (is_word(word, "reset") || is_word(word, "resetpass")) resets = true;
    if (is_word(word, "nopass")) resets = false;  // asks for every password to be accepted
  }
  return resets && !std::ranges::all_of(passwords_, [&after](const std::string& hash) {
           return is_one_of(hash, after.passwords);
         });
}

void Users::set_passwords(std::vector<std::string> hashes) {
  const std::lock_guard lock(mutex_);
  passwords_ = std::move(hashes);
  passwords_version_.fetch_add(1, std::memory_order_release);
}

}  // namespace ram::access
