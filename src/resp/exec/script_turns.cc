#include "resp/exec/script_turns.h"

#include <chrono>
#include <optional>
#include <string_view>
#include <thread>

#include "base/table_name.h"
#include "resp/exec/await.h"

namespace ram::resp {
namespace {

constexpr auto kTurnsTableBytes = system_table_name("turns");
constexpr std::string_view kTurnsTable{kTurnsTableBytes.data(), kTurnsTableBytes.size()};
// Holds the name of the worker whose turn it is, or an empty value.
constexpr std::string_view kTurnKey = "turn";

// The length of a turn: a few round trips.
constexpr Duration kTurn = std::chrono::milliseconds(5);
constexpr Duration kPollInterval = std::chrono::microseconds(200);
// A worker asks for a turn after this many conflicts. Fewer can happen by chance.
constexpr uint32_t kConflictsPerTurnRequest = 4;

}  // namespace

void ScriptTurns::give_way() {
  Instant until{};
  for (;;) {
    {
      const Moment moment = node_.moment();
      const std::optional<Found> turn = moment.get(kTurnsTable, kTurnKey);
      if (!turn || turn->value.empty() || turn->value == name_) return;
      if (turn->revision == waited_for_) return;
      const Instant now = clock_.now();
      if (until == Instant{}) until = now + kTurn;
      if (now >= until) {
        waited_for_ = turn->revision;
        return;
      }
    }
    std::this_thread::sleep_for(kPollInterval);  // tidy: sleep: lets others get ahead
  }
}

void ScriptTurns::on_conflict_count(uint32_t times) {
  if (times % kConflictsPerTurnRequest != 0) return;
  is_asked_ = true;
  Batch batch;
  batch.put(kTurnsTable, kTurnKey, name_);
  // The turn is only a hint, so a failure is ignored.
  (void)committed(node_, std::move(batch), kTurn * 20);
}

bool ScriptTurns::take(Attempt& attempt) const {
  if (is_asked_) attempt.put(kTurnsTable, kTurnKey, "");
  return is_asked_;
}

}  // namespace ram::resp
