// A reference model of the machine for tests. It copies maps, and reimplements every operation in
// the most obvious way.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/table_name.h"
#include "machine/testing/testing.h"
#include "value/decimal.h"
#include "value/tables/owned_rows.h"

namespace ram::machine::testing {

struct ModelValue {
  std::string bytes;
  uint64_t revision = 0;
  std::optional<End> end;
  bool operator==(const ModelValue&) const = default;
};
using ModelTable = std::map<std::string, ModelValue>;

// The stamps of a record, and the highest so far.
struct ModelTime {
  int64_t stamp = 0;
  int64_t wall = 0;
  int64_t elapsed = 0;
};

struct PlannedCondition {
  value::ConditionKind kind{};
  std::string table, key;
  uint64_t revision = 0;
};
struct PlannedOperation {
  value::Operation parts;  // its strings are those below
  std::string table, key, value;
};

// The parts of one transaction.
struct Plan {
  std::vector<PlannedCondition> conditions;
  std::vector<PlannedOperation> operations;

  std::string bytes() const {
    Transaction transaction;
    for (const PlannedCondition& part : conditions) {
      transaction.condition({.kind = part.kind,
                             .table = part.table,
                             .key = part.key,
                             .revision = Revision(part.revision)});
    }
    for (const PlannedOperation& part : operations) {
      value::Operation operation = part.parts;
      operation.table = part.table;
      operation.key = part.key;
      operation.value = part.value;
      transaction.operation(operation);
    }
    return transaction.bytes();
  }
};

class Model {
 public:
  // What the plan does if `origin` sends it, and its reply as text (testing.h).
  std::string run(const Plan& plan, const ModelTime& time, NodeId origin) {
    for (const PlannedCondition& part : plan.conditions) {
      if (!holds(part)) return "condition failed";
    }
    time_ = time;
    after_ = tables;
    due_.clear();
    said_.clear();
    owners_.clear();
    has_written_ = false;
    auto before_step = std::tuple(after_, due_, said_, owners_, has_written_);
    size_t step = 0;
    bool alone = false;
    bool failed = false;
    std::vector<std::string> answers;
    for (const PlannedOperation& part : plan.operations) {
      if (part.parts.step != value::Step::kSame) {
        before_step = {after_, due_, said_, owners_, has_written_};
        step = answers.size();
        alone = part.parts.step == value::Step::kAlone;
        failed = false;
      }
      answers.emplace_back(" -");
      if (failed) continue;
      std::string answer = operate(part);
      if (answer[0] == ' ') {
        answers.back() = answer;
        continue;
      }
      if (!alone) return answer;
      failed = true;
      std::tie(after_, due_, said_, owners_, has_written_) = before_step;
      for (size_t i = step; i < answers.size(); ++i) answers[i] = " -";
      answers.back() = " !" + answer;
    }
    std::string text;
    for (const std::string& answer : answers) text += answer;
    published.insert(published.end(), said_.begin(), said_.end());
    note_owners(origin);
    return finish() + text;
  }

  std::map<std::string, ModelTable> tables;
  uint64_t revision = 0;
  uint64_t expired = 0;
  std::vector<std::string> published;  // in the words of testing.h

 private:
  bool holds(const PlannedCondition& part) const {
    const auto table = tables.find(part.table);
    const bool exists = table != tables.end() && table->second.contains(part.key);
    switch (part.kind) {
      case value::ConditionKind::kAbsent:
        return !exists;
      case value::ConditionKind::kPresent:
        return exists;
      case value::ConditionKind::kRevisionIs:
        return exists && table->second.at(part.key).revision == part.revision;
      case value::ConditionKind::kUnchanged:
      case value::ConditionKind::kTableUnchanged:
      case value::ConditionKind::kRangeIs:
        break;  // attempt_test.cc has them
    }
    return false;
  }

  void note_owners(NodeId origin) {
    for (const auto& [name, owner] : owners_) {
      const auto& [table, key] = name;
      if (!after_[table].contains(key)) continue;
      after_[value::owned_table(origin)][value::owned_row(table, key)] = {
          value::owned_value(owner), revision + 1, {}};
    }
  }

  // Adopts the new state if it differs. Returns "r" and the revision.
  std::string finish() {
    bool changed = has_written_;  // also if the key is gone again
    for (const auto& [name, keys] : tables) {
      for (const auto& [key, _] : keys) changed = changed || !after_[name].contains(key);
    }
    if (!changed) return "r0";
    for (const auto& [table, key] : due_) {
      const auto before = tables.find(table);
      expired += before != tables.end() && before->second.contains(key) ? 1 : 0;
    }
    std::erase_if(after_, [](const auto& table) { return table.second.empty(); });
    tables = std::move(after_);
    return "r" + std::to_string(++revision);
  }

  // Returns nullopt if the time overflows.
  std::optional<End> end_of(const value::Until& until) const {
    if (until.ms == std::numeric_limits<int64_t>::max()) return std::nullopt;
    const int64_t in = until.is_wall ? until.ms - time_.wall : until.ms;
    return End{.at = ElapsedMs(time_.elapsed + in), .wall = WallMs(time_.wall + in)};
  }
  bool is_past(const End& end) const { return end.at <= ElapsedMs(time_.elapsed); }

  static bool allows(const value::Operation& parts, const std::optional<End>& old,
                     const End& next) {
    using value::EndRule;
    const EndRule rule = parts.rule;
    const bool differs = old && next.wall != old->wall;
    const bool later = differs && (parts.until.is_wall ? next.wall > old->wall : next.at > old->at);
    const bool earlier =
        differs && (parts.until.is_wall ? next.wall < old->wall : next.at < old->at);
    return rule == EndRule::kAlways || (rule == EndRule::kIfNone && !old) ||
           (rule == EndRule::kIfSome && old) || (rule == EndRule::kIfLater && later) ||
           (rule == EndRule::kIfEarlier && (earlier || !old)) ||
           (rule == EndRule::kIfSomeEarlier && earlier);
  }

  // " " and the answer, or why it fails.
  std::string operate(const PlannedOperation& part) {
    using Does = value::OperationKind;
    const value::Operation& parts = part.parts;
    if (parts.kind == Does::kClear) {
      after_[part.table].clear();
      std::erase_if(due_, [&](const auto& each) { return each.first == part.table; });
      return " -";
    }
    if (parts.kind == Does::kClearAll) {
      for (auto& [name, keys] : after_) {
        if (!is_system_table(name)) keys.clear();
      }
      due_.clear();
      return " -";
    }
    if (value::is_message(parts.kind)) {
      said_.push_back((parts.kind == Does::kPublish ? "published " : "sharded ") + part.key + "=" +
                      part.value);
      return " -";
    }
    ModelTable& keys = after_[part.table];
    const auto found = keys.find(part.key);
    const bool exists = found != keys.end();
    const ModelValue old = exists ? found->second : ModelValue();
    const bool is_as_seen =
        exists && old.revision <= revision && old.revision == parts.revision.value;
    std::string old_text = exists ? " =" + old.bytes : " -";
    const auto number = [](int64_t n) { return " #" + std::to_string(n); };
    const auto hold = [](bool holds) { return std::string(holds ? " -" : "condition failed"); };
    const auto set = [&](std::string bytes, const std::optional<End>& end) {
      keys[part.key] = {std::move(bytes), revision + 1, end};
      has_written_ = true;
      due_.erase({part.table, part.key});
      owners_.erase({part.table, part.key});
    };
    switch (parts.kind) {
      case Does::kPut:
        set(part.value, std::nullopt);
        return " -";
      case Does::kExchange:
        set(part.value, std::nullopt);
        return old_text;
      case Does::kErase:
        keys.erase(part.key);
        return number(exists ? 1 : 0);
      case Does::kTake:
        keys.erase(part.key);
        return old_text;
      case Does::kAppend:
        set(old.bytes + part.value, old.end);
        return number(static_cast<int64_t>(old.bytes.size() + part.value.size()));
      case Does::kAdd: {
        const std::optional<int64_t> before = exists ? value::parse_decimal(old.bytes) : 0;
        if (!before) return "not a number";
        int64_t sum = 0;
        if (__builtin_add_overflow(*before, parts.delta, &sum)) return "overflow";
        set(std::to_string(sum), old.end);
        return number(sum);
      }
      case Does::kGet:
        return old_text;
      case Does::kPutUntil: {
        const std::optional<End> end = end_of(parts.until);
        if (!end) return "overflow";
        if (is_past(*end)) {
          keys.erase(part.key);
        } else {
          set(part.value, end);
        }
        return " -";
      }
      case Does::kPutKeeping:
        set(part.value, old.end);
        return " -";
      case Does::kSetEnd: {
        const std::optional<End> end = end_of(parts.until);
        if (!end) return "overflow";
        if (!exists || !allows(parts, old.end, *end)) return number(0);
        set(old.bytes, end);
        if (is_past(*end)) keys.erase(part.key);
        return number(1);
      }
      case Does::kDropEnd:
        if (!old.end) return number(0);
        set(old.bytes, std::nullopt);
        return number(1);
      case Does::kExpire:
        if (!old.end || old.end->at >= ElapsedMs(time_.stamp)) return number(0);
        keys.erase(part.key);
        due_.emplace(part.table, part.key);
        return number(1);
      case Does::kOwn:
        if (!exists) return number(0);
        set(old.bytes, old.end);
        if (parts.owner != 0) owners_[{part.table, part.key}] = parts.owner;
        return number(1);
      case Does::kTimeLeft:
        if (!old.end) return number(exists ? -1 : -2);
        return number(std::max<int64_t>(static_cast<int64_t>(old.end->at) - time_.elapsed, 1));
      case Does::kEndTime:
        if (!old.end) return number(exists ? -1 : -2);
        return number(static_cast<int64_t>(old.end->wall));
      case Does::kIfAbsent:
        return hold(!exists);
      case Does::kIfPresent:
        return hold(exists);
      case Does::kIfRevision:
        return hold(is_as_seen);
      case Does::kRemove:
        if (!is_as_seen) return number(0);
        keys.erase(part.key);
        if (parts.why == value::Gone::kExpired) due_.emplace(part.table, part.key);
        return number(1);
      case Does::kClear:
      case Does::kClearAll:
      case Does::kPublish:
      case Does::kPublishSharded:
        break;
    }
    return "no such operation";
  }

  std::map<std::string, ModelTable> after_;
  // Keys that were removed only because they expired.
  std::set<std::pair<std::string, std::string>> due_;
  std::vector<std::string> said_;
  std::map<std::pair<std::string, std::string>, uint64_t> owners_;  // of keys, if they stay
  bool has_written_ = false;
  ModelTime time_;
};

}  // namespace ram::machine::testing
