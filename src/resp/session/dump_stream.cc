#include "resp/session/dump_stream.h"

#include <algorithm>
#include <chrono>
#include <ctime>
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

std::string utc(WallMs at) {
  const auto ms = static_cast<int64_t>(at);
  const std::time_t seconds = ms / 1'000;
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  char text[40];
  const size_t size = std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
  const std::string fraction = std::to_string(1'000 + ms % 1'000);
  return std::string(text, size) + "." + fraction.substr(1) + "Z";
}

// By the wall clock. As it was asked for; later if less of its time has passed than that says.
std::string end_of(const Ending& ending, WallMs now) {
  const int64_t at = ending.at.time_since_epoch().count();
  const int64_t left_until = static_cast<int64_t>(now) + ending.left.count();
  return std::to_string(left_until > at + kStoodStillMs ? left_until : at);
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
  taken_->moment.tables([this](std::string_view name) {
    const bool is_users = name == access::kUsersTable;
    if (is_users ? options_.with_users : !is_system_table(name)) tables_.emplace_back(name);
    omits_users_ |= is_users && !options_.with_users;
    if (value::is_owned_table(name)) owned_.emplace_back(name);
  });
  // So that the first to be written is "0", then those that Redis has, too, and users last.
  const auto order = [](const std::string& name) {
    return std::tuple(is_system_table(name), !is_redis_table(name), std::string_view(name));
  };
  std::ranges::sort(tables_, std::greater(), order);
}

DumpStream::~DumpStream() = default;

void DumpStream::write_head(std::string& piece) const {
  append_command(piece, {"ECHO", std::string(kDumpHead) + std::to_string(kDumpVersion) +
                                     std::string(kDumpHeadTime) + utc(clock_.wall())});
  if (omits_users_) append_command(piece, {"ECHO", kDumpWithoutUsers});
}

std::optional<std::string> DumpStream::next(size_t bytes) {
  asked_at_ = clock_.now();
  if (taken_ == nullptr) return std::nullopt;
  std::string piece;
  if (!std::exchange(begun_, true)) write_head(piece);
  for (size_t looks = 0; looks < kLooksMax && piece.size() < bytes; ++looks) {
    if (!look_on(piece)) {
      append_command(piece, {"ECHO", std::string(kDumpTail) + std::to_string(keys_)});
      taken_.reset();
      break;
    }
    // One by one, as values may be large.
    while (!found_.empty() && piece.size() < bytes) {
      write_key(found_.back().first, found_.back().second, piece);
      found_.pop_back();
    }
  }
  return piece;
}

bool DumpStream::look_on(std::string& piece) {
  if (!found_.empty()) return true;
  if (cursor_ == 0) {
    tables_.pop_back();
    cursor_.reset();
  }
  if (tables_.empty()) return false;
  const std::string& table = tables_.back();
  if (!cursor_ && is_redis_table(table)) append_command(piece, {"SELECT", table});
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

void DumpStream::write_key(std::string_view key, const Found& found, std::string& piece) {
  const std::string& table = tables_.back();
  if (table == access::kUsersTable) return write_user(key, found.value, piece);
  if (is_owned(key, found)) return;
  std::vector<std::string_view> words;
  if (!is_redis_table(table)) words = {"RAM.IN", table};
  words.insert(words.end(), {"SET", key, found.value});
  std::string end;
  if (found.ends) {
    end = end_of(*taken_->moment.ending(table, key), clock_.wall());
    words.insert(words.end(), {"PXAT", end});
  }
  append_command(piece, words);
  ++keys_;
}

void DumpStream::write_user(std::string_view name, std::string_view account,
                            std::string& piece) const {
  access::Rules stored = access::Account::read(account).rules;
  // The file's passwords stay out: once restored as rules, editing the file would not revoke them.
  if (name == access::kDefaultUser && options_.has_password_file) stored.needs_no_password = false;
  const std::string rules = stored.text();
  // Every version of `ram load` looks behind RAM.IN. Redis refuses it, and so keeps its own users.
  std::vector<std::string_view> words = {"RAM.IN", "0", "ACL", "SETUSER", name, "reset"};
  for (std::string_view rest = rules; !rest.empty();) {
    words.push_back(rest.substr(0, rest.find(' ')));
    rest.remove_prefix(std::min(words.back().size() + 1, rest.size()));
  }
  append_command(piece, words);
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
