// Runs scripts against a model, with a fault at every file operation. A restart must find a state
// between the last one that was acknowledged or loaded, and the last one that was queued.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "disk/testing/simulated_file_system.h"
#include "disk/testing/test_directory.h"

namespace ram::disk {
namespace {

using Keep = SimulatedFileSystem::Keep;

struct ModelState {
  NodeId member;
  Vote vote;
  std::string bootstrap;
  std::optional<std::string> given_up;
  Strings strings;

  bool operator==(const ModelState&) const = default;
};

class CrashModel {
 public:
  explicit CrashModel(uint64_t seed) : random_(seed) {}

  SimulatedFileSystem files;
  std::string violation;

  // One process: loads, checks, and follows the script. False if a fault ended it.
  bool live(std::string_view script) {
    TestDirectory directory(files);
    const LoadedStrings found = directory.load_all();
    if (!directory.failure().ok() || !accept(found)) return false;
    if (script.empty()) return true;
    if (!state_.member) {
      bootstrap(directory);
    } else if (state_.given_up) {
      join(directory);
    } else {
      directory.resume();
    }
    for (const char action : script) {
      possible_.push_back(state_);
      if (action != '.') {
        act(directory, action);
      } else if (!acknowledge(directory)) {
        return false;
      }
    }
    return true;
  }

  // Without `keep`, only the process dies.
  void crash(std::optional<Keep> keep, uint64_t seed) {
    random_ = Random(seed);
    files.set_capacity(SimulatedFileSystem::kUnlimited);
    keep ? files.lose_power(*keep, random_) : files.restart();
  }

 private:
  bool accept(const LoadedStrings& found) {
    const Contents& contents = found.contents;
    state_ = {contents.identity.member, contents.vote, contents.bootstrap, contents.given_up,
              found.strings};
    if (std::ranges::count(possible_, state_) == 0) violation = "an impossible state";
    if (found.applied > applied_) violation = "an uncommitted entry is applied";
    if (!contents.damage.empty()) violation = contents.damage;
    possible_ = {state_};
    applied_ = found.applied;
    return violation.empty();
  }

  bool acknowledge(TestDirectory& directory) {
    while (!random_.one_in(16))
      directory.step(random_.one_in(2) ? Worker::kLog : Worker::kSnapshot);
    if (!directory.settle()) return false;
    possible_ = {state_};
    return true;
  }

  void act(TestDirectory& directory, char action) {
    switch (action) {
      case 'e':
        return add(directory, 700);
      case 'E':  // spans three segments
        return add(directory, 15000);
      case 't':  // supersedes what is not applied
        state_.strings.resize(applied_);
        return add(directory, 10);
      case 'v':
        state_.vote = {state_.vote.term.next(), NodeId(++counter_)};
        directory.save_vote(state_.vote);
        return;
      case 'a':
        applied_ = state_.strings.size();
        return directory.set_applied(LogIndex(applied_));
      case 's':
        return directory.save({state_.strings.data(), state_.strings.data() + applied_});
      case 'p':  // a peer's snapshot, with which the tail conflicts
        state_.strings.resize(applied_++);
        state_.strings.emplace_back("from a peer");
        return directory.save(state_.strings, {.drops_log = true});
      case 'g':
        directory.give_up_id(state_.given_up.emplace("heir"));
        return;
      case 'j':
        return join(directory);
      case 'f':  // until the next crash
        return files.set_capacity(0);
      default:
        state_ = {};
        directory.remove_files();
    }
  }

  void add(TestDirectory& directory, size_t bytes) {
    state_.strings.push_back(std::to_string(++counter_) + std::string(bytes, 'x'));
    directory.add(state_.strings.size(), state_.strings.back());
  }

  void bootstrap(TestDirectory& directory) {
    state_ = {.member = NodeId(++counter_), .bootstrap = "accepted"};
    directory.begin_log(test_identity(counter_));
    directory.save_bootstrap(state_.bootstrap);
    directory.adopt_log();
  }

  void join(TestDirectory& directory) {
    state_ = {.member = NodeId(++counter_), .strings = Strings(++applied_, "joined")};
    directory.begin_log(test_identity(counter_));
    directory.save(state_.strings);
    add(directory, 10);
  }

  Random random_;
  ModelState state_;
  std::vector<ModelState> possible_{ModelState()};
  size_t applied_ = 0;
  uint64_t counter_ = 0;
};

constexpr std::string_view kWholeLife = ".ve.eea.eet.Ea.ese.eev.p.eEtae.s.g.j.ve.x.";
constexpr std::optional<Keep> kCrashes[] = {std::nullopt, Keep::kNone, Keep::kRandom,
                                            Keep::kRandom};
using Injector = void (SimulatedFileSystem::*)(uint64_t);

// Returns the first violation. With `depth` 2, the restart crashes at every operation too.
std::string fail_everywhere(const CrashModel& start, std::string_view script, Injector inject,
                            int depth = 1) {
  for (uint64_t count = 0;; ++count) {
    CrashModel failed = start;
    (failed.files.*inject)(count);
    const bool has_ended = failed.live(script);
    uint64_t seed = count * std::size(kCrashes);
    for (const std::optional<Keep> keep : kCrashes) {
      CrashModel model = failed;
      model.crash(keep, ++seed);
      if (depth > 1) {
        model.violation = fail_everywhere(model, ".", &SimulatedFileSystem::crash_after);
      } else if (model.live(".e.")) {
        model.crash(Keep::kNone, seed);
        model.live("");
      } else if (model.violation.empty()) {
        model.violation = "the restart failed";
      }
      if (!model.violation.empty()) return std::to_string(count) + ": " + model.violation;
    }
    // A script also ends if the error is swallowed.
    if (has_ended && count >= failed.files.operations() - start.files.operations()) return "";
  }
}

TEST(Crashes, AtAnyOperationLoseNothing) {
  EXPECT_EQ(fail_everywhere(CrashModel(1), kWholeLife, &SimulatedFileSystem::crash_after), "");
}

TEST(Crashes, DuringRecoveryLoseNothing) {
  CrashModel model(1);
  model.live(".vea.s.e.");
  EXPECT_EQ(fail_everywhere(model, ".ee.", &SimulatedFileSystem::crash_after, 2), "");
}

TEST(Crashes, WhileFilesAreRemovedFromAFullDiskLeaveNoDamage) {
  CrashModel model(1);
  model.live(".vea.s.e.");
  EXPECT_EQ(fail_everywhere(model, ".fx.", &SimulatedFileSystem::crash_after, 2), "");
}

TEST(Crashes, DuringARemovalDoNotHideTheLossOfALaterManifest) {
  CrashModel model(1);
  model.live(".vea.s.e.");
  ASSERT_FALSE(model.files.rename("manifest", "manifest.removed"));
  EXPECT_EQ(*stored_name(model.files), "");
  TestDirectory directory(model.files);
  EXPECT_EQ(directory.load_all().contents.damage, "");
  directory.begin_log(test_identity(8));
  directory.adopt_log();
  ASSERT_TRUE(directory.settle());
  model.files.erase("manifest");
  EXPECT_NE(TestDirectory(model.files).load_all().contents.damage, "");
}

TEST(Crashes, FailedSyncsLoseNothing) {
  EXPECT_EQ(fail_everywhere(CrashModel(1), ".ve.eea.Ea.se.", &SimulatedFileSystem::fail_sync), "");
}

TEST(Crashes, FailedWritesLoseNothing) {
  EXPECT_EQ(fail_everywhere(CrashModel(1), kWholeLife, &SimulatedFileSystem::fail_write), "");
}

TEST(Crashes, RandomScriptsLoseNothing) {
  constexpr const char* kActions[] = {"e",  "e",   "e.", "e.",   "E",   "t",   "v",
                                      "v.", "eas", "ea", "eaes", ".p.", ".j.", "g.j."};
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Random random(seed);
    CrashModel model(seed);
    for (int life = 0; life < 10; ++life) {
      std::string script = ".";
      while (!random.one_in(10)) script += kActions[random.below(std::size(kActions))];
      model.files.crash_after(random.below(150));
      model.live(script + ".");
      ASSERT_EQ(model.violation, "") << "seed " << seed << ", life " << life;
      model.crash(kCrashes[random.below(std::size(kCrashes))], random.next());
    }
  }
}

}  // namespace
}  // namespace ram::disk
