#include "resp/session/dump_stream.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include "access/users.h"
#include "base/table_name.h"
#include "resp/protocol/dump_format.h"
#include "value/owned_rows.h"

namespace ram::resp {
namespace {

// Of one look for keys, and looks for one piece, however little comes of them.
constexpr size_t kKeysAtOnce = 64;
constexpr size_t kLooksMax = 128;
// What cluster time may fall behind the wall clock before an end is counted anew: it stands still
// while nobody leads.
constexpr int64_t kStoodStillMs = 1'000;

// By the wall clock. As it was asked for; later if less of its time has passed than that says.
int64_t end_of(const Ending& ending, WallMs now) {
  const int64_t at = ending.at.time_since_epoch().count();
  const int64_t left_until = static_cast<int64_t>(now) + ending.left.count();
  return left_until > at + kStoodStillMs ? left_until : at;
}

}  // namespace

DumpStream::DumpStream(Node& node, const Clock& clock, Options options,
                       std::shared_ptr<const void> permit)
    : node_(node),
      clock_(clock),
      options_(options),
      taken_(std::make_unique<Taken>(node)),
      asked_at_(clock.now()) {
  taken_->permit = std::move(permit);
  DumpText::Head head{.time_ms = static_cast<int64_t>(clock.wall())};
  taken_->moment.tables([&](std::string_view name) {
    const bool is_users = name == access::kUsersTable;
    if (is_users ? options_.with_users : !is_system_table(name)) tables_.emplace_back(name);
    head.omits_users |= is_users && !options_.with_users;
    if (value::is_owned_table(name)) owned_.emplace_back(name);
  });
  text_.emplace(head);
  // So that the first to be written is "0", then those that Redis has, too, and users last.
  const auto order = [](const std::string& name) {
    return std::tuple(is_system_table(name), !is_redis_table(name), std::string_view(name));
  };
  std::ranges::sort(tables_, std::greater(), order);
}

DumpStream::~DumpStream() = default;

std::optional<std::string> DumpStream::next(size_t bytes) {
  asked_at_ = clock_.now();
  if (taken_ == nullptr) return std::nullopt;
  for (size_t looks = 0; looks < kLooksMax && text_->bytes() < bytes; ++looks) {
    if (!look_on()) {
      text_->tail();
      taken_.reset();
      break;
    }
    // One by one, as values may be large.
    while (!found_.empty() && text_->bytes() < bytes) {
      write_key(found_.back().first, found_.back().second);
      found_.pop_back();
    }
  }
  return text_->take();
}

bool DumpStream::look_on() {
  if (!found_.empty()) return true;
  if (cursor_ == 0) {
    tables_.pop_back();
    cursor_.reset();
  }
  if (tables_.empty()) return false;
  const std::string& table = tables_.back();
  if (!cursor_) text_->table(table);
  cursor_ = taken_->moment.scan(
      table, cursor_.value_or(0), kKeysAtOnce,
      [this](std::string_view key, const Found& found) { found_.emplace_back(key, found); });
  return true;
}

// An ephemeral key has no owner where the dump is loaded, so a lock would stay for ever.
bool DumpStream::is_owned(std::string_view key, const Found& found) const {
  return std::ranges::any_of(owned_, [&](const std::string& rows) {
    const auto row = taken_->moment.get(rows, value::owned_row(tables_.back(), key));
    return row && row->revision == found.revision;
  });
}

void DumpStream::write_key(std::string_view key, const Found& found) {
  const std::string& table = tables_.back();
  if (table == access::kUsersTable) return write_user(key, found.value);
  if (is_owned(key, found)) return;
  DumpText::Deadline deadline;
  if (found.ends) deadline = end_of(*taken_->moment.ending(table, key), clock_.wall());
  text_->string(key, found.value, deadline);
}

void DumpStream::write_user(std::string_view name, std::string_view account) {
  access::Rules stored = access::Account::read(account).rules;
  // The file's passwords stay out: once restored as rules, editing the file would not revoke them.
  if (name == access::kDefaultUser && options_.has_password_file) stored.needs_no_password = false;
  text_->user(name, stored.text());
}

void DumpStream::give_up(std::string why) {
  taken_.reset();
  why_over_ = "the dump was given up: " + std::move(why);
}

void DumpStream::look() {
  if (taken_ == nullptr) return;
  if (clock_.now() - asked_at_ > kPatience) {
    return give_up(
        "its client read nothing for 20 s, while the node had to keep old versions of keys for it");
  }
  const uint64_t bytes = memory_->bytes;
  if (memory_bound_ == 0 && bytes != 0) {
    const uint64_t most = memory_->bytes_max;
    memory_bound_ = bytes + (most - std::min(most, bytes)) / 2;
  }
  if (memory_bound_ != 0 && bytes > memory_bound_) {
    return give_up(
        "what is written during the dump has used half of the free memory (--max-memory); read "
        "faster, use a nearby node, or dump when there are fewer writes");
  }
  node_.status([memory = memory_](const Result<NodeStatus>& status) {
    if (!status.ok()) return;
    memory->bytes_max = status->memory_bytes_max;
    memory->bytes = status->memory_bytes;
  });
}

}  // namespace ram::resp
