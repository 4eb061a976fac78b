#include "sim/checkers/collection_history.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <span>
#include <utility>

namespace ram::sim {
namespace {

class CollectionReplayer {
 public:
  CollectionReplay run(std::string_view table, const std::vector<StoreOperation>& operations,
                       const FinalState& final_state) {
    for (const StoreOperation& operation : operations) add(table, operation, final_state);
    uint64_t highest = 0;
    for (auto& [tick, revision] : known_) revision = highest = std::max(highest, revision);
    for (const auto& [place, operation] : in_order_) {
      operation->is_write ? write(*operation, place.first) : read(*operation);
    }
    for (const auto& [place, operation] : in_order_) {
      if (!operation->is_write) check_fresh(*operation);
    }
    return std::move(replay_);
  }

 private:
  static bool is_done(const StoreOperation& operation) {
    return operation.ending == StoreOperation::Ending::kDone;
  }

  void add(std::string_view table, const StoreOperation& operation, const FinalState& final_state) {
    if (is_done(operation)) known_[operation.ended] = operation.revision;
    if (operation.collections && operation.collections->table == table) {
      const auto token = final_state.tokens.find(operation.token);
      if (token == final_state.tokens.end() || !token->second.value) return;
      in_order_.emplace(std::pair(token->second.revision, false), &operation);
    } else if (!operation.keys.empty() && operation.keys.front().table == table) {
      in_order_.emplace(std::pair(operation.revision, true), &operation);
      for (const Version& version : operation.seen) {
        if (version.contents->kind != ram::Kind::kStream) continue;
        for (const Item& entry : version.contents->items) model_.learn_id(entry);
      }
    }
  }

  void violation(const StoreOperation& operation, uint64_t revision, const std::string& what) {
    if (!replay_.violation.empty()) return;
    replay_.violation = (operation.is_write ? "write " + operation.token : "read") + " [" +
                        std::to_string(operation.begun) + "] at revision " +
                        std::to_string(revision) + ": " + what;
  }

  void write(const StoreOperation& operation, uint64_t revision) {
    const CollectionCall& call = *operation.collections;
    std::map<std::string, Contents> before;
    for (const CollectionCommand& command : call.commands) {
      for (const std::string& key : command.keys) before.try_emplace(key, model_.at(key));
    }
    std::span<const CommandResult> told;
    if (is_done(operation) || call.is_attempt) told = call.results;
    std::optional<CommandResults> results = model_.run(call.commands, told);
    if (!results) {
      ++replay_.unchecked;
      return;
    }
    for (size_t i = 0; i < told.size(); ++i) {
      if (told[i] == (*results)[i]) continue;
      violation(operation, revision,
                describe(call.commands[i]) + (call.is_attempt ? ", in an attempt," : "") +
                    "\n  answered " + describe(told[i]) + "\n  instead of " +
                    describe((*results)[i]));
    }
    for (const auto& [key, contents] : before) {
      // One with a TTL may have expired at an earlier revision.
      const bool may_have_expired = contents.has_ttl && !model_.at(key).exists;
      if (contents != model_.at(key) && !may_have_expired) changes_[key].push_back(revision);
    }
    replay_.applied[operation.token] = {std::move(*results), operation.revision_told != 0};
  }

  void read(const StoreOperation& operation) {
    for (size_t i = 0; i < operation.keys.size(); ++i) {
      const std::string& key = operation.keys[i].key;
      const Contents& seen = *operation.seen[i].contents;
      if (model_.observe(key, seen)) continue;
      violation(
          operation, operation.revision,
          key + "\n  was seen as " + describe(seen) + "\n  instead of " + describe(model_.at(key)));
    }
  }

  void check_fresh(const StoreOperation& operation) {
    const auto later = known_.lower_bound(operation.begun);
    if (later == known_.begin()) return;
    const uint64_t known = std::prev(later)->second;
    for (const KeyName& key : operation.keys) {
      const std::vector<uint64_t>& changes = changes_[key.key];
      const auto next = std::ranges::upper_bound(changes, operation.revision);
      if (next == changes.end() || *next > known) continue;
      violation(operation, operation.revision,
                "stale, because revision " + std::to_string(*next) + " changed " + key.key +
                    ", and revision " + std::to_string(known) + " was seen before it began");
    }
  }

  // By revision, and the reads after the write.
  std::multimap<std::pair<uint64_t, bool>, const StoreOperation*> in_order_;
  std::map<Tick, uint64_t> known_;  // the highest revision that a client had seen by then
  std::map<std::string, std::vector<uint64_t>> changes_;
  CollectionModel model_;
  CollectionReplay replay_;
};

}  // namespace

CollectionReplay replay_collections(std::string_view table,
                                    const std::vector<StoreOperation>& operations,
                                    const FinalState& final_state) {
  return CollectionReplayer().run(table, operations, final_state);
}

}  // namespace ram::sim
