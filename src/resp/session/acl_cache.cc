#include "resp/session/acl_cache.h"

#include <span>
#include <utility>

#include "api/server_port.h"

namespace ram::resp {
namespace {

constexpr ReadOptions kFromMemory{.reads = Reads::kLocal, .timeout = std::nullopt};

}  // namespace

AclCache::AclCache(const Node& node, std::shared_ptr<access::Users> users)
    : node_(node), users_(std::move(users)), default_user_(std::make_shared<CachedUser>()) {
  default_user_->name = access::kDefaultUser;
  cached_users_.emplace(default_user_->name, default_user_);
}

void AclCache::look(CachedUser& cached) {
  cached.turn = turn_;
  // Check this before taking the snapshot, so that the snapshot has every write acknowledged so
  // far.
  cached.is_current = is_current(cached.name);
  const Moment moment = node_.moment();
  // The node's first data may have arrived since `default` was looked up in this turn.
  if (revision_ == 0 && &cached != default_user_.get()) default_user_->turn = 0;
  revision_ = moment.revision();
  const std::optional<Found> found = find_user_row(moment, cached.name);
  const uint64_t revision = found ? found->revision : 0;
  const uint64_t passwords = users_->passwords_version();
  if (cached.changes != 0 && cached.revision == revision && cached.passwords == passwords) {
    return;
  }
  cached.revision = revision;
  cached.passwords = passwords;
  cached.user = users_->user(cached.name, users_->account(cached.name, found));
  ++cached.changes;
}

std::shared_ptr<CachedUser> AclCache::find(std::string_view name) {
  const auto known = cached_users_.find(name);
  std::shared_ptr<CachedUser> cached;
  if (known != cached_users_.end()) {
    cached = known->second;
  } else {
    if (!find_user_row(node_.moment(), name)) return nullptr;
    cached = std::make_shared<CachedUser>();
    cached->name = name;
    cached_users_.emplace(cached->name, cached);
  }
  look_at(*cached);
  if (cached->revision == 0 && cached != default_user_) {
    cached_users_.erase(cached->name);
    return nullptr;
  }
  return cached;
}

bool AclCache::lets_anybody_in() {
  look_at(*default_user_);
  return default_user_->user != nullptr && default_user_->user->rules.needs_no_password;
}

void AclCache::sweep() {
  was_current_ = was_current_ || has_lease();
  std::erase_if(cached_users_, [this](const auto& known) {
    return known.second.use_count() == 1 && known.second != default_user_;
  });
}

bool AclCache::is_current(std::string_view name) const {
  return node_.may_read(access::kUsersTable, name, kFromMemory);
}

bool AclCache::has_lease() const {
  return node_.may_read(access::kUsersTable, std::span<const std::string_view>(), kFromMemory);
}

bool AclCache::has_users() const {
  bool found = false;
  (void)node_.moment().scan(access::kUsersTable, 0, 1,
                            [&found](std::string_view, const Found&) { found = true; });
  return found;
}

}  // namespace ram::resp
