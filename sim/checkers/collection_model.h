// A plain model of hashes, sets, sorted sets, lists and streams: vectors, and commands as Redis has
// them. It shares no code with the operations in src/value.
//
// The store chooses three things: the members that SPOP takes, the ids of stream entries, and when
// a key expires. The model takes these from the replies, and checks that they are allowed.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "ram/view.h"
#include "value/answer.h"

namespace ram::sim {

// As ram::Element. The key of a stream entry is its id, as a text that sorts like the id.
struct Item {
  double score = 0;
  std::string key = {};
  std::string value = {};
  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 takes the implicit 0 for a pointer
  auto operator<=>(const Item&) const = default;
};

// What a key holds. A string is one item. A stream has at most one group.
struct Contents {
  bool exists = false;
  ram::Kind kind = ram::Kind::kString;
  bool has_ttl = false;
  std::vector<Item> items = {};  // sorted, except in a list
  std::string last_id = {};
  std::optional<std::string> last_delivered = {};   // empty: there is no group
  std::map<std::string, std::string> pending = {};  // the consumer of each id
  std::string flaw = {};                            // how a view contradicted itself
  bool operator==(const Contents&) const = default;
};

enum class Verb : uint8_t {
  kExists,
  kCapture,  // a read inside a transaction
  kSet,
  kDelete,
  kExpire,  // in `first` milliseconds
  kPersist,
  kRename,
  kHashSet,
  kHashTake,
  kSetAdd,
  kSetRemove,
  kSetPop,
  kSetMove,
  kScoreAdd,
  kScoreIncrement,
  kScoreRemove,
  kScoreCutRanks,
  kScoreCutScores,
  kScorePop,  // from the first of the keys that exists
  kListStore,
  kListPush,
  kListPop,  // from the first of the keys that exists
  kListMove,
  kListTrim,
  kListSet,
  kListRemove,
  kListInsert,  // the second item before the first
  kStreamAdd,
  kStreamTrim,
  kGroupCreate,
  kGroupRead,
  kGroupAcknowledge,
  kGroupClaimAll,
  kGroupDeleteConsumer,
};

struct CollectionCommand {
  Verb verb = Verb::kExists;
  std::vector<std::string> keys;
  std::vector<Item> items = {};
  int64_t first = 0;  // a count, an index, or the start of a range
  int64_t last = 0;
  bool at_tail = false;
  bool to_tail = false;  // of a move
  std::string consumer = {};
  bool begins_step = true;  // a step fails alone, and as a whole
};

struct CommandResult {
  value::Outcome outcome = value::Outcome::kApplied;  // of its step
  int64_t number = 0;
  std::string key = {};  // that a pop took from
  std::vector<Item> items = {};
  std::optional<Contents> captured = {};  // without its TTL; empty: the node has not kept it
  bool operator==(const CommandResult&) const = default;
};
using CommandResults = std::vector<CommandResult>;

// One transaction.
struct CollectionCall {
  std::string table;
  std::vector<CollectionCommand> commands;
  CommandResults results = {};  // empty: not known
  bool is_attempt = false;      // so its results hold if it is ever applied
};

std::string describe(const Item& item);
std::string describe(const Contents& contents);
std::string describe(const CollectionCommand& command);
std::string describe(const CommandResult& result);

// The keys of one table.
class CollectionModel {
 public:
  // For an entry whose reply was lost. Values of entries are unique.
  void learn_id(const Item& entry) { ids_.emplace(entry.value, entry.key); }

  // Applies a transaction. `told` is its reply, or empty if that is unknown. Returns nullopt if the
  // effect depends on a choice that no client has seen. Its keys are then unknown until they are
  // read.
  std::optional<CommandResults> run(std::span<const CollectionCommand> commands,
                                    std::span<const CommandResult> told);
  // Returns whether `key` can hold `seen` now, and takes note of what that reveals.
  bool observe(const std::string& key, const Contents& seen);

  const Contents& at(const std::string& key) { return keys_[key]; }

 private:
  bool is_decided(const CollectionCommand& command);
  void run_step(std::span<const CollectionCommand> step, std::span<const CommandResult> told,
                CommandResults& results);
  value::Outcome run_command(const CollectionCommand& command, const CommandResult& told,
                             CommandResult& result);
  value::Outcome run_generic(const CollectionCommand& command, const CommandResult& told,
                             CommandResult& result);
  value::Outcome move(const CollectionCommand& command, ram::Kind kind, CommandResult& result);
  std::string id_of(const Item& entry, const CommandResult& told) const;

  std::map<std::string, Contents> keys_;
  std::set<std::string> unknown_;
  std::map<std::string, std::string> ids_;
};

}  // namespace ram::sim
