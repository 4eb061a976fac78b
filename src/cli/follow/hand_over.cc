#include "cli/follow/hand_over.h"

#include <array>
#include <chrono>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "cli/common/interrupt.h"
#include "cli/common/output.h"

namespace ram::cli {
namespace {

// Polls the stored position of another loader.
class PositionWatch {
 public:
  PositionWatch(LoadTarget& target, std::string_view waiting_for)
      : target_(target), waiting_for_(waiting_for) {}

  Result<std::optional<ImportPosition>> read() {
    RespValue reply;
    const std::array<std::string_view, 2> get = {"GET", target_.key()};
    if (Status asked = target_.run(kImportPositions, get, reply); !asked.ok()) return asked;
    if (reply.text != mark_) changed_ = Clock::now();
    mark_ = std::move(reply.text);
    return ImportPosition::decode(encoded());
  }

  std::string_view encoded() const { return std::string_view(mark_).substr(0, mark_.find(' ')); }

  // A process has run LoadTarget::take_over(), and has stored nothing since.
  bool is_changing_hands() const { return mark_.ends_with('\n'); }

  // Pauses before the next read. Returns false if the other loader is presumed dead.
  bool wait() {
    const Clock::time_point now = Clock::now();
    if (interrupt_signal() != 0 || now - changed_ > kSilenceMax) return false;
    if (now >= next_report_) {
      note("load", "waiting for " + std::string(waiting_for_));
      next_report_ = now + kReportEvery;
    }
    std::this_thread::sleep_for(kReadEvery);  // tidy: sleep: another process makes the progress
    return true;
  }

 private:
  using Clock = std::chrono::steady_clock;
  // Longer than a loader needs to give up on a node that hangs, and to reach another.
  static constexpr std::chrono::seconds kSilenceMax{15};
  static constexpr std::chrono::seconds kReportEvery{1};
  static constexpr std::chrono::milliseconds kReadEvery{20};

  LoadTarget& target_;
  const std::string_view waiting_for_;
  std::string mark_;
  Clock::time_point changed_ = Clock::now();
  Clock::time_point next_report_ = Clock::now() + kReportEvery;
};

}  // namespace

Result<std::optional<ImportPosition>> read_position(LoadTarget& target) {
  return PositionWatch(target, "").read();
}

Result<bool> seems_taken_over(LoadTarget& target) {
  PositionWatch watch(target, "");
  const Result<std::optional<ImportPosition>> stored = watch.read();
  if (!stored.ok()) return stored.status();
  return watch.is_changing_hands() || watch.encoded() != target.position();
}

std::unique_ptr<ReplicaLink> overlap_running_loader(SourceControl& source, LoadTarget& target) {
  PositionWatch watch(target, "the running loader to catch up");
  std::unique_ptr<ReplicaLink> link;
  do {
    const Result<std::optional<ImportPosition>> stored = watch.read();
    const ImportPosition position =
        stored.ok() ? stored->value_or(ImportPosition()) : ImportPosition();
    if (position.source.empty() || position.state != MigrationState::kFollowing) return nullptr;
    if (link != nullptr && link->id() != position.id) link.reset();
    if (link == nullptr) {
      const Result<SourceState> state = source.state();
      if (!state.ok() || state->loaders == 0) return nullptr;
      if (position.id.empty()) continue;
      if (position.id != state->id) return nullptr;
      Result<Connection> connection = source.connect_as_replica();
      const Result<SourceState> now = source.state();  // after the slow handshake
      if (!connection.ok() || !now.ok()) return nullptr;
      const bool is_recent = position.offset + now->backlog_bytes / 4 >= now->offset;
      link = std::make_unique<ReplicaLink>(std::move(*connection), position.id,
                                           is_recent ? position.offset : now->offset);
    }
    if (position.offset >= link->offset()) return link;
  } while (watch.wait());
  return nullptr;
}

Result<std::optional<ImportPosition>> await_outcome(LoadTarget& target) {
  PositionWatch watch(target, "the ram load that has taken over");
  for (;;) {
    Result<std::optional<ImportPosition>> stored = watch.read();
    if (!stored.ok()) return stored;
    const ImportPosition position = stored->value_or(ImportPosition());
    if (position.source.empty() || position.state == MigrationState::kDone) return stored;
    if (!(position.cuts_over || watch.is_changing_hands()) || !watch.wait()) return stored;
  }
}

}  // namespace ram::cli
