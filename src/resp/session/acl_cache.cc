#include "resp/session/acl_cache.h"

#include <span>
#include <utility>

namespace ram::resp {
namespace {

constexpr ReadOptions kFromMemory{.reads = Reads::kLocal, .timeout = std::nullopt};

}  // namespace

Guard::Guard(const Node& node, std::shared_ptr<access::Users> users)
    : node_(node), users_(std::move(users)), anybody_(std::make_shared<Visitor>()) {
  anybody_->name = access::kDefaultUser;
  visitors_.emplace(anybody_->name, anybody_);
}

void Guard::look(Visitor& visitor) {
  visitor.turn = turn_;
  // Before the moment: what was acknowledged by now is in it.
  visitor.is_current = is_current(visitor.name);
  const Moment moment = node_.moment();
  // The first state may have come since `default` was looked for in this turn.
  if (revision_ == 0 && &visitor != anybody_.get()) anybody_->turn = 0;
  revision_ = moment.revision();
  const std::optional<Found> found = moment.get(access::kUsersTable, visitor.name);
  const uint64_t revision = found ? found->revision : 0;
  const uint64_t passwords = users_->passwords_version();
  if (visitor.changes != 0 && visitor.revision == revision && visitor.passwords == passwords) {
    return;
  }
  visitor.revision = revision;
  visitor.passwords = passwords;
  visitor.user = users_->user(visitor.name, users_->account(visitor.name, found));
  ++visitor.changes;
}

std::shared_ptr<Visitor> Guard::find(std::string_view name) {
  const auto known = visitors_.find(name);
  std::shared_ptr<Visitor> visitor;
  if (known != visitors_.end()) {
    visitor = known->second;
  } else {
    if (!node_.moment().get(access::kUsersTable, name)) return nullptr;
    visitor = std::make_shared<Visitor>();
    visitor->name = name;
    visitors_.emplace(visitor->name, visitor);
  }
  look_at(*visitor);
  if (visitor->revision == 0 && visitor != anybody_) {
    visitors_.erase(visitor->name);
    return nullptr;
  }
  return visitor;
}

bool Guard::lets_anybody_in() {
  look_at(*anybody_);
  return anybody_->user != nullptr && anybody_->user->rules.needs_no_password;
}

void Guard::sweep() {
  std::erase_if(visitors_, [this](const auto& known) {
    return known.second.use_count() == 1 && known.second != anybody_;
  });
}

bool Guard::is_current(std::string_view name) const {
  return node_.may_read(access::kUsersTable, name, kFromMemory);
}

bool Guard::has_lease() const {
  return node_.may_read(access::kUsersTable, std::span<const std::string_view>(), kFromMemory);
}

bool Guard::has_users() const {
  bool found = false;
  (void)node_.moment().scan(access::kUsersTable, 0, 1,
                            [&found](std::string_view, const Found&) { found = true; });
  return found;
}

}  // namespace ram::resp
