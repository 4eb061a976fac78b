#include "resp/session/dump_stream.h"

#include <algorithm>
#include <atomic>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "access/users.h"
#include "base/level.h"
#include "ram/detail.h"
#include "resp/protocol/dump_part.h"
#include "resp/rdb/dump_text.h"
#include "resp/rdb/view_export.h"
#include "resp/session/dump_keys.h"
#include "value/collections/views.h"
#include "value/tables/function_tables.h"
#include "value/tables/ordered_tables.h"
#include "value/tables/owned_rows.h"

namespace ram::resp {
namespace {

// What cluster time may fall behind the wall clock before an end is counted anew: it stands still
// while nobody leads.
constexpr int64_t kStoodStillMs = 1'000;

}  // namespace

// The memory figures that the node's thread reports.
struct DumpStream::Memory {
  std::atomic<uint64_t> bytes{0};  // 0: not known yet
  std::atomic<uint64_t> bytes_max{0};
};

// Turns the fetched keys into text.
class DumpStream::Running {
 public:
  Running(Node& node, const Clock& clock, Options options, std::shared_ptr<const void> permit)
      : node_(node),
        clock_(clock),
        options_(options),
        permit_(std::move(permit)),
        began_(clock.wall()),
        keys_(node, options.with_users) {}

  void prepare(std::function<void()> ready) {
    is_fetching_ = written_ == batch_.keys.size() && !batch_.is_last;
    is_fetching_ ? keys_.fetch(std::move(ready)) : ready();
  }
  // Not OK: the dump has failed.
  Status take_batch() {
    if (!std::exchange(is_fetching_, false)) return {};
    batch_ = keys_.take();
    written_ = 0;
    if (batch_.status.ok() && !options_.is_part && batch_.served.range != kAllSlots) {
      return Status::invalid(std::string(kDumpNeedsShards));
    }
    return batch_.status;
  }
  bool is_complete() const { return text_ && batch_.is_last && written_ == batch_.keys.size(); }

  std::string write(size_t bytes) {
    if (batch_.keys.empty() && !batch_.is_last) return {};
    if (options_.is_part && !std::exchange(has_told_part_, true)) {
      DumpPart part{batch_.shards.self.value_or(ShardSelf()), batch_.shards.map};
      part.self.state = batch_.served.state;
      slots_ = part.self.range;
      return encode_dump_part(part);
    }
    if (!text_) {
      text_.emplace(
          DumpText::Head{.has_checksum = Level{Detail::level(node_.moment())} >= kLevelThree,
                         .has_more_than_strings = batch_.has_more_than_strings,
                         .omits_users = batch_.has_users && !options_.with_users,
                         .time_ms = static_cast<int64_t>(began_)});
    }
    while (written_ < batch_.keys.size() && text_->bytes() < bytes) {
      if (write_row(batch_.keys[written_], *text_, bytes)) ++written_;
    }
    if (is_complete()) text_->tail();
    return text_->take();
  }

 private:
  // False: a collection has more than fits into `bytes`.
  bool write_row(const value::FrozenKey& row, DumpText& text, size_t bytes) {
    if (value::is_owned_table(row.table)) {
      Revision& newest = ephemeral_[row.key];
      newest = std::max(newest, row.revision);
    } else if (row.table == value::kKeyOrdersTable) {
      text.declare_ordered(row.key);
    } else if (row.table == value::kLibrariesTable) {
      text.function_library(row.bytes());
    } else if (row.table == access::kUsersTable) {
      text.user(row.key, rules_of(row));
    } else if (slots_.has_key(row.key) && !is_ephemeral(row)) {
      if (std::exchange(table_, row.table) != row.table) text.table(row.table);
      if (row.kind != Kind::kString) return write_collection(row, text, bytes);
      std::string pages;
      if (!row.tree.empty()) value::Views::of(row.kind, row.tree).append_to(pages);
      text.string(row.key, row.tree.empty() ? row.bytes() : pages, deadline_of(row));
    }
    return true;
  }

  bool write_collection(const value::FrozenKey& key, DumpText& text, size_t bytes) {
    if (sink_ == nullptr) sink_ = &text.begin_collection(key.key);
    const View view = key.tree.empty() ? value::Views::of(key.kind, key.bytes())
                                       : value::Views::of(key.kind, key.tree);
    export_.wall_time_of = [this](const End& end) { return deadline_of(end); };
    if (!export_.advance(view, *sink_, [&] { return text.bytes() < bytes; })) return false;
    text.end_collection(deadline_of(key));
    sink_ = nullptr;
    export_ = {};
    return true;
  }

  // Such a key has no owner where the dump is loaded, so a lock would stay for ever.
  bool is_ephemeral(const value::FrozenKey& key) const {
    if (ephemeral_.empty()) return false;
    const auto row = ephemeral_.find(value::owned_row(key.table, key.key));
    return row != ephemeral_.end() && row->second == key.revision;
  }

  // By the wall clock. As it was asked for; later if less of its time has passed than that says.
  DumpText::Deadline deadline_of(const value::FrozenKey& key) const {
    return key.end ? DumpText::Deadline(deadline_of(*key.end)) : std::nullopt;
  }
  int64_t deadline_of(const End& end) const {
    const auto at = static_cast<int64_t>(end.wall);
    const auto now = static_cast<int64_t>(clock_.wall());
    const int64_t left = static_cast<int64_t>(end.at) - Detail::cluster_time_ms(node_.moment());
    const int64_t left_until = now + std::clamp<int64_t>(left, 1, INT64_MAX - now);
    return left_until - kStoodStillMs > at ? left_until : at;
  }

  std::string rules_of(const value::FrozenKey& user) const {
    access::Rules stored = access::Account::read(user.bytes()).rules;
    // The file's passwords stay out: once restored as rules, editing the file would not revoke
    // them.
    if (user.key == access::kDefaultUser && options_.has_password_file) {
      stored.needs_no_password = false;
    }
    return stored.text();
  }

  Node& node_;
  const Clock& clock_;
  const Options options_;
  const std::shared_ptr<const void> permit_;  // see ServerState::DumpPermit
  const WallMs began_;
  DumpKeys keys_;
  bool is_fetching_ = false;
  bool has_told_part_ = false;
  SlotRange slots_ = kAllSlots;
  DumpKeys::Fetched batch_;
  size_t written_ = 0;  // of its keys
  std::optional<DumpText> text_;
  std::optional<std::string_view> table_;  // of the last key
  // The collection that is being written; null: none.
  rdb::ElementSink* sink_ = nullptr;
  rdb::ViewExport export_;
  // When each key was last given an owner, by value::owned_row(). It has none if it changed since.
  std::unordered_map<std::string, Revision> ephemeral_;
};

DumpStream::DumpStream(Node& node, const Clock& clock, Options options,
                       std::shared_ptr<const void> permit)
    : node_(node),
      clock_(clock),
      options_(options),
      running_(std::make_unique<Running>(node, clock, options, std::move(permit))),
      asked_at_(clock.now()),
      memory_(std::make_shared<Memory>()) {}

DumpStream::~DumpStream() = default;

void DumpStream::prepare(std::function<void()> ready) {
  asked_at_ = clock_.now();
  running_ == nullptr ? ready() : running_->prepare(std::move(ready));
}

std::optional<std::string> DumpStream::next(size_t bytes) {
  if (running_ == nullptr) return std::nullopt;
  if (const Status status = running_->take_batch(); !status.ok()) {
    give_up(status.message());
    return std::nullopt;
  }
  std::string piece = running_->write(bytes);
  if (running_->is_complete()) running_.reset();
  return piece;
}

void DumpStream::give_up(std::string why) {
  running_.reset();
  why_over_ = "the dump was given up: " + std::move(why);
}

void DumpStream::look() {
  if (running_ == nullptr) return;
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
