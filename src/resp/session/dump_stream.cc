#include "resp/session/dump_stream.h"

#include <utility>

#include "api/detail.h"
#include "resp/protocol/dump_part.h"
#include "resp/session/dump_keys.h"
#include "resp/session/dump_rows.h"

namespace ram::resp {

// Turns the fetched keys into text.
class DumpStream::Running {
 public:
  Running(Node& node, const Clock& clock, Options options, std::shared_ptr<const void> permit)
      : node_(node),
        clock_(clock),
        options_(std::move(options)),
        permit_(std::move(permit)),
        began_(clock.wall()),
        keys_(node, options_.with_users) {}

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
  Status check() { return keys_.check(); }
  bool is_complete() const { return rows_ && batch_.is_last && written_ == batch_.keys.size(); }

  std::string write(size_t bytes) {
    if (batch_.keys.empty() && !batch_.is_last) return {};
    if (options_.is_part && !std::exchange(has_told_part_, true)) {
      DumpPart part{batch_.shards.self.value_or(ShardSelf()), batch_.shards.map, options_.settings,
                    options_.rivals};
      part.self.state = batch_.served.state;
      slots_ = part.self.range;
      return encode_dump_part(part);
    }
    if (!rows_) {
      const auto now = [this] {
        return DumpRows::Now{clock_.wall(), Detail::cluster_time_ms(node_.moment())};
      };
      rows_.emplace(DumpText::Head{.has_bags = batch_.has_bags,
                                   .omits_users = batch_.has_users && !options_.with_users,
                                   .time_ms = static_cast<int64_t>(began_),
                                   .revision = node_.moment().revision()},
                    DumpRows::Options{slots_, options_.has_password_file, now});
    }
    DumpText& text = rows_->text();
    while (written_ < batch_.keys.size() && text.bytes() < bytes) {
      if (rows_->write(batch_.keys[written_], bytes)) ++written_;
    }
    if (is_complete()) text.tail();
    return text.take();
  }

 private:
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
  std::optional<DumpRows> rows_;
};

DumpStream::DumpStream(Node& node, const Clock& clock, Options options,
                       std::shared_ptr<const void> permit)
    : clock_(clock),
      options_(std::move(options)),
      running_(std::make_unique<Running>(node, clock, options_, std::move(permit))),
      asked_at_(clock.now()) {}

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
  if (const Status status = running_->check(); !status.ok()) give_up(status.message());
}

}  // namespace ram::resp
