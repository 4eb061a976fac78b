#include "resp/stats/acl_log.h"

#include <algorithm>
#include <utility>

#include "resp/protocol/words.h"

namespace ram::resp {
namespace {

constexpr Duration kSame = std::chrono::minutes(1);
// A new entry is compared with this many of the latest entries, to find a repeat.
constexpr size_t kRepeatSearchDepth = 10;
// Names that clients supply are truncated to this length.
constexpr size_t kLoggedNameBytesMax = 128;

}  // namespace

void AclLog::add(AclLogEntry denied) {
  denied.object.resize(std::min(denied.object.size(), kLoggedNameBytesMax));
  denied.user.resize(std::min(denied.user.size(), kLoggedNameBytesMax));
  const std::lock_guard lock(mutex_);
  const auto end =
      all_.begin() + static_cast<std::ptrdiff_t>(std::min(all_.size(), kRepeatSearchDepth));
  const auto same = std::find_if(all_.begin(), end, [&denied](const AclLogEntry& each) {
    return each.reason == denied.reason && each.context == denied.context &&
           each.object == denied.object && each.user == denied.user && denied.at - each.at <= kSame;
  });
  if (same != end) {
    denied.count += same->count;
    all_.erase(same);
  }
  all_.push_front(std::move(denied));
  if (all_.size() > kKept) all_.pop_back();
}

void AclLog::on_wrong_password(std::string_view user, std::string_view address, std::string client,
                               Instant now) {
  add({.reason = "auth",
       .context = "toplevel",
       .object = "AUTH",
       .user = std::string(user),
       .client = std::move(client),
       .at = now});
  {
    const std::lock_guard lock(mutex_);
    last_wrong_ = "client=" + std::string(address) + " user=" + one_word(user.substr(0, 64));
    wrong_passwords_.add();
  }
  sweep(now);
}

std::vector<AclLogEntry> AclLog::latest(size_t count) const {
  const std::lock_guard lock(mutex_);
  return {all_.begin(), all_.begin() + static_cast<std::ptrdiff_t>(std::min(count, all_.size()))};
}

void AclLog::clear() {
  const std::lock_guard lock(mutex_);
  all_.clear();
}

void AclLog::sweep(Instant now) {
  const std::lock_guard lock(mutex_);
  const uint64_t refused = wrong_passwords_.take(now);
  if (refused == 0) return;
  log_.warning("refused a wrong password, or an unknown user, times=" + std::to_string(refused) +
               ", the last time " + last_wrong_ + "; ACL LOG has more");
}

}  // namespace ram::resp
