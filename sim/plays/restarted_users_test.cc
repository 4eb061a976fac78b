// What a restarted node knows of the users (store/logged_users.h).
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/users_table.h"
#include "sim/checkers/model.h"
#include "sim/plays/test_play.h"
#include "store/reading.h"

namespace ram::sim::restarted_users {
namespace {

using namespace std::chrono_literals;
using Row = std::optional<std::string>;

KeyName user_key() {
  return {std::string(kUsersTable), "old"};
}

std::shared_ptr<std::optional<Status>> change_user(Place& place, const Row& row,
                                                   std::vector<Condition> conditions = {}) {
  const Edit edit{.kind = row ? value::OperationKind::kPut : value::OperationKind::kErase,
                  .key = user_key(),
                  .value = row.value_or("")};
  auto ended = std::make_shared<std::optional<Status>>();
  place.deliver([bytes = encode(Transaction{std::move(conditions), {edit}}), ended](
                    node::NodeCore& core, Instant now) {
    core.submit(now, bytes, now + 30s,
                [ended](const Status& status, const value::Reply*) { *ended = status; });
  });
  return ended;
}

bool changed(Script& s, Place& place, const Row& row, std::vector<Condition> conditions = {}) {
  const auto ended = change_user(place, row, std::move(conditions));
  return s.pass_until([&] { return ended->has_value(); }) && (*ended)->ok();
}

const store::Entry* stored_row(const Place& place) {
  const store::Store& store = place.slot().current();
  const store::Table* const table = store.find_table(kUsersTable);
  return table == nullptr ? nullptr : store.find(*table, store.key(user_key().key));
}

Row row_for_login(const Place& place) {
  const store::Store& store = place.slot().current();
  if (const Row* logged = store.logged_users().find(user_key().key, store.revision())) {
    return *logged;
  }
  const store::Entry* const row = stored_row(place);
  return row == nullptr ? std::nullopt : Row(row->value());
}

bool restarts(Script& s, Place& place) {
  place.start();
  return s.pass_until([&] { return place.lives() && place.core().replica() != nullptr; });
}

TEST(RestartedUsers, ARestartWithoutAQuorumUndoesNoRevocation) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& leader = s.leader();
    if (!changed(s, leader, "on") || !changed(s, leader, std::nullopt)) return false;
    s.lose_power();
    if (!restarts(s, leader)) return false;
    s.expect(!row_for_login(leader), "a deleted user can log in");
    return stored_row(leader) != nullptr;
  };
  expect_well_on_disks(play);
}

TEST(RestartedUsers, AChangeWhoseConditionFailsDoesNotCount) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& leader = s.leader();
    if (!changed(s, leader, "on")) return false;
    const Condition unchanged{.kind = value::ConditionKind::kRevisionIs,
                              .key = user_key(),
                              .revision = stored_row(leader)->revision().value};
    s.isolate(leader);
    change_user(leader, "off", {unchanged});
    change_user(leader, "on again", {unchanged});
    s.pass(100ms);
    s.lose_power();
    if (!restarts(s, leader)) return false;
    s.expect(row_for_login(leader) == "off", "the user has rights that it never had");
    return true;
  };
  expect_well_on_disks(play);
}

TEST(RestartedUsers, AChangeThatANewLeaderReplacesIsForgotten) {
  const Play play = [](Script& s) {
    if (!s.found()) return false;
    Place& deposed = s.leader();
    Place& other = s.other(0, {&deposed});
    if (!changed(s, deposed, "on")) return false;
    s.isolate(deposed);
    // So the change has an index that the next leader's log does not reach.
    for (int i = 0; i < 10; ++i) {
      s.write(deposed, "key", "lost");
      s.pass(10ms);
    }
    change_user(deposed, "never committed");
    s.pass(50ms);
    deposed.lose_power();
    if (!restarts(s, deposed) || row_for_login(deposed) != "never committed") return false;
    if (!s.pass_until([&] { return Script::term(other) > Script::term(deposed); })) return false;
    if (!s.written(other, "key", "new")) return false;
    s.rejoin(deposed);
    s.expect_value("key", "new");
    s.expect(row_for_login(deposed) == "on", "a change that was never committed still counts");
    return true;
  };
  expect_well_on_disks(play);
}

}  // namespace
}  // namespace ram::sim::restarted_users
