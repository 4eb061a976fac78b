// Collections in transactions: steps that are undone, the hand, captures, and attempts.
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "machine/attempt.h"
#include "machine/testing/testing.h"
#include "store/store_slot.h"
#include "value/arguments.h"
#include "value/collections/hash.h"
#include "value/collections/views.h"
#include "value/keys/generic.h"

namespace ram::machine {
namespace {
namespace collections_test {

using testing::Transaction;
using value::ArgumentWriter;
using value::OperationKind;
using value::Outcome;

using Fields = std::map<std::string, std::string>;
// A string is a hash with the one field "$".
using Model = std::map<std::string, Fields>;

constexpr NodeId kOrigin{7};
constexpr value::Now kNow{.stamp = ElapsedMs(1), .wall = WallMs(1), .elapsed = ElapsedMs(1)};

Fields fields_of(const View& view) {
  if (view.exists() && view.kind() == Kind::kString) return {{"$", std::string(view.string())}};
  Fields fields;
  view.for_each(
      [&fields](const Element& field) { return fields.emplace(field.key, field.value).second; });
  return fields;
}

class Replica : private ReplySink {
 public:
  explicit Replica(uint64_t hash_seed, NodeId id = kOrigin)
      : id_(id),
        slot_(std::make_unique<store::Store>(hash_seed)),
        machine_(slot_.current(), Parameters()) {}

  // Returns the reply as the origin receives it, or as another node stores it.
  value::Reply apply(const Transaction& transaction) {
    const std::vector<value::Reply> heard = apply_together({transaction.bytes()});
    return id_ == kOrigin ? heard[0] : *machine_.sessions().find(kOrigin)->reply(Sequence(sent_));
  }

  // Applies them as one record, and returns the replies that the origin receives.
  std::vector<value::Reply> apply_together(const std::vector<std::string>& transactions) {
    const std::string record =
        testing::record_of(kOrigin, sent_ + 1, sent_, transactions, /*time=*/1, /*elapsed=*/1);
    sent_ += transactions.size();
    replies_.clear();
    RAM_CHECK(machine_.apply(machine_.applied().next(), record, this, id_));
    machine_.check_invariants();
    return replies_;
  }

  void free_garbage() {
    // One pass each to find the store idle, to seal, and to free.
    for (int pass = 0; pass < 3; ++pass) slot_.tick(1'000'000);
  }

  Fields read(const std::string& key) const {
    const store::Reading reading(slot_);
    Attempt attempt(reading, kNow);
    return fields_of(value::Views::of(attempt.look("t", key)));
  }

  const store::StoreSlot& slot() const { return slot_; }
  const Machine& machine() const { return machine_; }

 private:
  void on_reply(Sequence, const value::Reply& reply) override { replies_.push_back(reply); }
  void on_gap(Sequence, Sequence) override { FAIL(); }

  const NodeId id_;
  store::StoreSlot slot_;
  Machine machine_;
  uint64_t sent_ = 0;
  std::vector<value::Reply> replies_;
};

void add(Transaction& to, OperationKind kind, std::string_view key,
         const ArgumentWriter& arguments = {}) {
  to.operation(arguments.in({.kind = kind, .table = "t", .key = key}));
}

ArgumentWriter many_fields(uint64_t count, std::string_view value) {
  ArgumentWriter arguments;
  for (uint64_t i = 0; i < count; ++i) arguments.add(std::to_string(i)).add(value);
  return arguments;
}

const std::vector<std::string> kKeys = {"a", "b", "c"};

// A random transaction, and what it must leave and capture.
struct Drawn {
  Transaction transaction;
  Model after;
  std::map<uint32_t, Fields> captures;  // by the number of the operation
  uint32_t operations = 0;
  bool fails = false;

  Drawn(Model before, Random& random) : after(std::move(before)) {
    for (uint64_t steps = 1 + random.below(4); steps > 0 && !fails; --steps) {
      const bool is_alone = random.below(8) != 0;
      transaction.step(is_alone ? value::Step::kAlone : value::Step::kAll);
      const Model saved = after;
      const uint32_t first = operations;
      bool holds = true;
      for (uint64_t left = 1 + random.below(4); left > 0 && holds; --left) holds = draw(random);
      if (holds) continue;
      after = saved;
      captures.erase(captures.lower_bound(first), captures.end());
      fails = !is_alone;
    }
  }

  // Adds a command. Returns whether it succeeds.
  bool draw(Random& random) {
    const std::string& key = kKeys[random.below(kKeys.size())];
    const bool is_string = after.contains(key) && after[key].contains("$");
    const uint64_t choice = random.below(20);
    ++operations;
    if (choice < 12) {
      edit_fields(key, /*erases=*/choice < 4, random);
      return !is_string;
    }
    if (choice < 15) {
      add(transaction, value::kCapture, key);
      captures[operations - 1] = after.contains(key) ? after[key] : Fields();
    } else if (choice < 17) {
      return rename(key, kKeys[random.below(kKeys.size())]);
    } else if (choice == 17) {
      transaction.with(OperationKind::kIfAbsent, key);
      return !after.contains(key);
    } else if (random.below(3) == 0) {
      transaction.put(key, "text");
      after[key] = {{"$", "text"}};
    } else if (is_string || random.below(2) == 0) {
      transaction.erase(key);
      after.erase(key);
    } else {
      transaction.end_in(key, 1'000'000);
    }
    return true;
  }

  void edit_fields(const std::string& key, bool erases, Random& random) {
    ArgumentWriter arguments;
    const std::string value(random.below(30), 'v');
    for (uint64_t left = 1 + random.below(random.below(5) == 0 ? 120 : 3); left > 0; --left) {
      const std::string field = std::to_string(random.below(150));
      arguments.add(field);
      after[key].erase(field);
      if (!erases) arguments.add(after[key][field] = value);
    }
    if (after[key].empty()) after.erase(key);
    add(transaction, erases ? value::kHashErase : value::kHashSet, key, arguments);
  }

  bool rename(const std::string& from, const std::string& to) {
    add(transaction, value::kLift, from);
    add(transaction, value::kPlace, to);
    ++operations;
    if (!after.contains(from)) return false;
    Fields moved = std::move(after.extract(from).mapped());
    after[to] = std::move(moved);
    return true;
  }
};

void expect_captures(const value::Reply& reply, const Drawn& drawn) {
  value::AnswerReader answers(reply);
  value::Answer answer;
  for (uint32_t number = 0; answers.next(answer); ++number) {
    if (!drawn.captures.contains(number)) continue;
    const std::optional<View> view =
        answer.value ? value::Views::of_capture(answer.number, *answer.value) : View();
    ASSERT_TRUE(view.has_value());
    EXPECT_EQ(fields_of(*view), drawn.captures.at(number));
  }
}

void expect_contents(const Replica& replica, Model model) {
  for (const std::string& key : kKeys) EXPECT_EQ(replica.read(key), model[key]) << key;
}

Transaction sent_by(const Attempt& attempt) {
  Transaction transaction;
  attempt.for_each_guard([&](const value::Condition& guard) { transaction.condition(guard); });
  for (const value::Operation& edit : attempt.edits()) transaction.operation(edit);
  return transaction;
}

TEST(CollectionTransactions, MatchAModelOnEveryNodeAndKeepTheirCaptures) {
  Replica origin(1);
  Replica other(2, NodeId(8));
  Model model;
  Random random(1);
  for (int round = 0; round < 1'000 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    const Drawn drawn(model, random);
    {
      const store::Reading before_commit(origin.slot());
      const value::Reply reply = origin.apply(drawn.transaction);
      EXPECT_EQ(reply.outcome != Outcome::kApplied, drawn.fails);
      origin.free_garbage();
      expect_captures(reply, drawn);
    }
    other.apply(drawn.transaction);
    if (!drawn.fails) model = drawn.after;
    expect_contents(origin, model);
    EXPECT_EQ(origin.machine().digest(), other.machine().digest());
  }
}

// A record frees the blocks of its own versions at once, unless a capture has seen them.
TEST(CollectionTransactions, CapturesSurviveTheLaterTransactionsOfTheirRecord) {
  Replica origin(1);
  Replica other(2, NodeId(8));
  Model model;
  Random random(3);
  for (int round = 0; round < 100 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    const Model before = model;
    std::vector<Drawn> all;
    std::vector<std::string> transactions;
    for (int i = 0; i < 10; ++i) {
      transactions.push_back(all.emplace_back(model, random).transaction.bytes());
      if (!all.back().fails) model = all.back().after;
    }
    const store::Reading before_commit(origin.slot());
    const std::vector<value::Reply> replies = origin.apply_together(transactions);
    origin.free_garbage();
    for (size_t i = 0; i < all.size(); ++i) expect_captures(replies[i], all[i]);
    Attempt old(before_commit, kNow);
    for (const auto& [key, fields] : before) {
      EXPECT_EQ(fields_of(value::Views::of(old.look("t", key))), fields);
    }
    other.apply_together(transactions);
    expect_contents(origin, model);
    EXPECT_EQ(origin.machine().digest(), other.machine().digest());
  }
}

TEST(CollectionTransactions, AnAttemptSendsWhatItHasWorkedOut) {
  Replica replica(1);
  Model model;
  Random random(2);
  for (int round = 0; round < 400 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    const store::Reading reading(replica.slot());
    Attempt attempt(reading, kNow);
    Model seen = model;
    for (int run = 0; run < 3 && !attempt.is_broken(); ++run) {
      const Drawn drawn(seen, random);
      value::Reply reply;
      attempt.run(drawn.transaction.bytes(), reply);
      EXPECT_EQ(reply.outcome != Outcome::kApplied, drawn.fails);
      if (!drawn.fails) seen = drawn.after;
    }
    if (attempt.is_broken() || round % 10 == 0) {
      attempt.undo();
      seen = model;
    }
    for (const std::string& key : kKeys) {
      EXPECT_EQ(fields_of(value::Views::of(attempt.look("t", key))), Model(seen)[key]) << key;
    }
    EXPECT_EQ(replica.apply(sent_by(attempt)).outcome, Outcome::kApplied);
    model = seen;
    expect_contents(replica, model);
  }
}

// Discarding a draft reads the tree that it was opened from. Here that memory is unmapped.
TEST(CollectionTransactions, AClosedAttemptNoLongerReadsTheTreesThatItEdited) {
  std::optional<Attempt> attempt;
  {
    Replica replica(1);
    Transaction fill;
    add(fill, value::kHashSet, "a", many_fields(1'000, "v"));
    replica.apply(fill);
    const store::Reading reading(replica.slot());
    attempt.emplace(reading, kNow);
    Transaction edit;
    add(edit, value::kHashSet, "a", many_fields(1, "new"));
    value::Reply reply;
    attempt->run(edit.bytes(), reply);
    ASSERT_EQ(reply.outcome, Outcome::kApplied);
    attempt->close();
  }
  EXPECT_EQ(attempt->edits().size(), 1U);
  attempt.reset();
}

TEST(CollectionTransactions, OnlyTheOriginCanReadACapturedTree) {
  Replica other(1, NodeId(8));
  Transaction transaction;
  add(transaction, value::kHashSet, "a", many_fields(1'000, "v"));
  add(transaction, value::kCapture, "a");
  const value::Reply reply = other.apply(transaction);
  EXPECT_LT(reply.answer_bytes.size(), 10U);
  value::AnswerReader answers(reply);
  value::Answer answer;
  ASSERT_TRUE(answers.next(answer) && answers.next(answer));
  EXPECT_FALSE(value::Views::of_capture(answer.number, answer.value.value_or("")).has_value());
}

TEST(CollectionTransactions, AnEditThatChangesNothingHasNoRevision) {
  Replica replica(1);
  for (const uint64_t fields : {1U, 1'000U}) {
    Transaction fill;
    add(fill, value::kHashSet, "a", many_fields(fields, "v"));
    EXPECT_TRUE(replica.apply(fill).revision);
    Transaction erase;
    add(erase, value::kHashErase, "a", ArgumentWriter().add("absent"));
    EXPECT_FALSE(replica.apply(erase).revision);
  }
}

TEST(CollectionTransactions, TooManyElementsFailAllStepsBeforeTheWorkIsDone) {
  Replica replica(1);
  ArgumentWriter fields;
  for (size_t i = 0; i <= kTransactionParts / 2; ++i) fields.add("");
  Transaction transaction;
  transaction.step().put("b", "text").step();
  add(transaction, value::kHashErase, "a", fields);
  EXPECT_EQ(replica.apply(transaction).outcome, Outcome::kTooLarge);
  EXPECT_EQ(replica.read("b"), Fields());
}

TEST(CollectionTransactions, MalformedArgumentsNeverEnterTheLog) {
  const auto is_valid = [](const value::Operation& operation, Level level = kLevelTwo) {
    return value::check_transaction(Transaction().operation(operation).bytes(), level).ok();
  };
  const value::Operation set{.kind = value::kHashSet, .table = "t", .key = "a"};
  ArgumentWriter arguments;
  EXPECT_FALSE(is_valid(arguments.add("field").in(set))) << "no value";
  EXPECT_TRUE(is_valid(arguments.add("value").in(set)));
  EXPECT_FALSE(is_valid(arguments.in(set), kLevelOne));
  value::Operation wrong = arguments.in(set);
  wrong.count = 4;
  EXPECT_FALSE(is_valid(wrong)) << "fewer strings than announced";
  wrong = arguments.in(set);
  wrong.flags = 1U << 9U;
  EXPECT_FALSE(is_valid(wrong)) << "an unknown flag";
  EXPECT_FALSE(is_valid(arguments.in({.kind = value::fill_operation(Kind::kSortedSet)})))
      << "no score";
}

TEST(CollectionTransactions, HaveTheDocumentedBytes) {
  Transaction transaction;
  add(transaction, value::kHashSet, "k", ArgumentWriter().add("f").add("v"));
  EXPECT_EQ(transaction.bytes(),
            testing::from_hex("800002 0001 1f 0174 20 016b 00 00 00 02 04 0166 0176"));
}

}  // namespace collections_test
}  // namespace
}  // namespace ram::machine
