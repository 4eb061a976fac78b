// The simplest store there could be, and transactions on it: what the real one is compared with.
//
// Every version of every key is kept, so that one can ask what was there at any revision.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "value/answer.h"
#include "value/operation.h"

namespace ram::sim {

struct KeyName {
  std::string table;
  std::string key;
  auto operator<=>(const KeyName&) const = default;
};

struct Condition {
  value::ConditionKind kind = value::ConditionKind::kAbsent;
  KeyName key;
  uint64_t revision = 0;
  // Of a range, as in value::Condition.
  std::string upper = {};
  uint64_t count = 0;
  // False: only the checker sees it. The conditions that are sent must imply it.
  bool is_sent = true;
};

struct Edit {
  value::OperationKind kind = value::OperationKind::kGet;
  KeyName key;
  std::string value;
  int64_t delta = 0;  // of kPutUntil and kSetEnd: milliseconds
  // As in value::Operation. The Model does not know the operations that use them.
  int64_t second = 0;
  uint32_t flags = 0;
  uint32_t count = 0;
  value::Step step = value::Step::kSame;
};

struct Answer {
  std::optional<std::string> value;
  int64_t number = 0;
  value::Outcome outcome = value::Outcome::kApplied;
  bool operator==(const Answer&) const = default;
};

// Fewer than Reply::answers if they cannot be read.
std::vector<Answer> answers_of(const value::Reply& reply);

struct Transaction {
  std::vector<Condition> conditions;
  std::vector<Edit> edits;
};

// As value/transaction_codec.h has it.
std::string encode(const Transaction& transaction);

struct Contents;  // collection_model.h

struct Version {
  uint64_t revision = 0;             // 0: the key never existed
  std::optional<std::string> value;  // nothing: erased
  // Instead of these, for a key in a table of collections.
  std::shared_ptr<const Contents> contents = {};
  bool operator==(const Version&) const = default;
};

class Model {
 public:
  // The version of `key` at `revision`; an absent key has no value, whatever its revision.
  Version at(const KeyName& key, uint64_t revision) const;
  // The first revision above `revision` at which `key` has another version; 0: none.
  uint64_t next_change(const KeyName& key, uint64_t revision) const;

  // Whether the conditions hold in the state as of `revision`.
  bool holds(const Transaction& transaction, uint64_t revision) const;
  // Applies the edits at `revision`, above all before, whatever the conditions say. False: an edit
  // fails, and there was no effect.
  bool apply(const Transaction& transaction, uint64_t revision, std::vector<Answer>& answers);

 private:
  std::map<KeyName, std::vector<Version>> versions_;
};

}  // namespace ram::sim
