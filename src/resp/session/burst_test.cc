// The promises of docs/internals/memory.md ("Waits and the order of writes"), checked in every
// combination of a burst's history, the facts of its connection, and the next request.
//
// A Situation says in the manual's terms what has happened. The promises read only that.
// pipeline_bursts_test.cc tests the same rules through connections.
#include "resp/session/burst.h"

#include <gtest/gtest.h>

#include <chrono>
#include <ostream>
#include <utility>
#include <vector>

#include "base/function_ref.h"

namespace ram::resp {
namespace {
namespace burst_test {

using State = Burst::State;
using Oldest = Burst::Oldest;
using Kind = Burst::Request::Kind;

constexpr Instant kNow{std::chrono::hours(1)};

// What memory has done to the burst so far.
enum class Past { kNothing, kLongWait, kLongWaitThenLoneWrite, kRefusal, kLongWaitThenRefusal };
// When the client closed its sending side. Early means before that past, and late after its first
// event.
enum class Closed { kNever, kEarly, kLate };
enum class Replies { kOn, kOff, kNextSkipped };
enum class FirstWrite { kNone, kNotStarted, kOldest, kBehindOldest, kAnswered };

struct Situation {
  Past past = Past::kNothing;
  Closed closed = Closed::kNever;
  Replies replies = Replies::kOn;
  FirstWrite first_write = FirstWrite::kNone;
  Oldest oldest = Oldest::kSmall;
  bool names_library = false;
  bool is_blocked = false;
  bool is_oldest_followed = false;
  Kind request = Kind::kNoData;
  bool is_request_followed = false;

  bool is_possible() const {
    if (past == Past::kNothing && closed == Closed::kLate) return false;
    if (first_write == FirstWrite::kOldest) return has_queue();
    return first_write != FirstWrite::kBehindOldest || oldest == Oldest::kPipelined;
  }
  bool has_queue() const { return oldest == Oldest::kPipelined || oldest == Oldest::kExclusive; }
  bool sees_errors() const { return replies == Replies::kOn && closed != Closed::kEarly; }
  bool has_given_up() const { return closed == Closed::kLate; }
  // A client that closed early was spared its past.
  bool is_overdue() const { return past == Past::kLongWait && closed != Closed::kEarly; }
  bool has_refused_write() const {
    return (past == Past::kRefusal || past == Past::kLongWaitThenRefusal) &&
           closed != Closed::kEarly;
  }
  // A write that waits to run alone has applied nothing.
  bool is_first_write_waiting() const {
    return first_write == FirstWrite::kOldest && oldest == Oldest::kExclusive;
  }
  bool has_sent_write() const {
    return first_write != FirstWrite::kNone && first_write != FirstWrite::kNotStarted &&
           !is_first_write_waiting();
  }
  bool request_writes() const {
    return request == Kind::kWrite || (request == Kind::kExec && first_write != FirstWrite::kNone);
  }
};

std::ostream& operator<<(std::ostream& out, const Situation& s) {
  const auto number = [](auto value) { return static_cast<int>(value); };
  return out << "past " << number(s.past) << ", closed " << number(s.closed) << ", replies "
             << number(s.replies) << ", first_write " << number(s.first_write) << ", oldest "
             << number(s.oldest) << ", names_library " << s.names_library << ", is_blocked "
             << s.is_blocked << ", is_oldest_followed " << s.is_oldest_followed << ", request "
             << number(s.request) << ", is_request_followed " << s.is_request_followed;
}

// Repeats each of `all` with every value of `field` up to `last`.
template <class Value>
void vary(std::vector<Situation>& all, Value Situation::*field, Value last) {
  for (Situation one : std::exchange(all, {})) {
    for (int value = 0; value <= static_cast<int>(last); ++value) {
      one.*field = static_cast<Value>(value);
      all.push_back(one);
    }
  }
}

std::vector<Situation> all_situations() {
  std::vector<Situation> all(1);
  vary(all, &Situation::past, Past::kLongWaitThenRefusal);
  vary(all, &Situation::closed, Closed::kLate);
  vary(all, &Situation::replies, Replies::kNextSkipped);
  vary(all, &Situation::first_write, FirstWrite::kAnswered);
  vary(all, &Situation::oldest, Oldest::kExclusive);
  vary(all, &Situation::names_library, true);
  vary(all, &Situation::is_blocked, true);
  vary(all, &Situation::is_oldest_followed, true);
  vary(all, &Situation::request, Kind::kExec);
  vary(all, &Situation::is_request_followed, true);
  std::erase_if(all, [](const Situation& one) { return !one.is_possible(); });
  return all;
}

// A burst that has gone through the situation's past, with the arguments for its next call.
struct Subject {
  explicit Subject(const Situation& s)
      : facts(facts_of(s)), request{.kind = s.request, .is_followed = s.is_request_followed} {
    play_past(s);
    switch (s.first_write) {
      case FirstWrite::kNone:
        break;
      case FirstWrite::kNotStarted:
        burst.on_first_write(facts.last_queued + 1);
        break;
      case FirstWrite::kOldest:
        burst.on_first_write(facts.last_answered + 1);
        break;
      case FirstWrite::kBehindOldest:
        burst.on_first_write(facts.last_queued);
        break;
      case FirstWrite::kAnswered:
        burst.on_first_write(facts.last_answered);
        break;
    }
  }

  static Burst::Facts facts_of(const Situation& s) {
    constexpr uint64_t kAnswered = 7;
    const uint64_t queued = s.oldest == Oldest::kPipelined ? 2 : uint64_t{s.has_queue()};
    return {.are_replies_off = s.replies == Replies::kOff,
            .skips_next_reply = s.replies == Replies::kNextSkipped,
            .has_input_ended = s.closed != Closed::kNever,
            .names_library = s.names_library,
            .oldest = s.oldest,
            .is_oldest_blocked = s.is_blocked,
            .is_oldest_followed = s.is_oldest_followed,
            .last_queued = kAnswered + queued,
            .last_answered = kAnswered};
  }

  void play_past(const Situation& s) {
    Burst::Facts then{.names_library = true, .oldest = Oldest::kUpload};
    const auto close_if = [&](Closed when) {
      if (s.closed != when) return;
      then.has_input_ended = true;
      burst.on_end_of_input();
    };
    close_if(Closed::kEarly);
    if (s.past == Past::kNothing) return;
    s.past == Past::kRefusal ? burst.on_write_refused(then) : burst.on_overdue(then);
    close_if(Closed::kLate);
    if (s.past == Past::kLongWaitThenRefusal) burst.on_write_refused(then);
    if (s.past != Past::kLongWaitThenLoneWrite) return;
    for (const Instant now : {kNow - Burst::kNextRequestWithin, kNow}) {
      burst.admit({.kind = Kind::kWrite}, then, now);
    }
  }

  Burst::Admission admit(Instant now = kNow) { return burst.admit(request, facts, now); }
  // The verdict after any wait for time.
  Verdict final_verdict() { return admit(kNow + admit().retry_after).verdict; }
  bool must_stop_waiting() const { return burst.must_stop_waiting(facts); }

  Burst burst;
  Burst::Facts facts;
  Burst::Request request;
};

// Fails if `holds` is false in a situation in which `applies` is true, or if there is none.
testing::AssertionResult whenever(FunctionRef<bool(const Situation&)> applies,
                                  FunctionRef<bool(const Situation&, Subject&)> holds) {
  static const std::vector<Situation> all = all_situations();
  bool has_applied = false;
  for (const Situation& one : all) {
    if (!applies(one)) continue;
    has_applied = true;
    Subject subject(one);
    if (!holds(one, subject)) return testing::AssertionFailure() << "not with " << one;
  }
  if (!has_applied) return testing::AssertionFailure() << "no situation is like that";
  return testing::AssertionSuccess();
}

testing::AssertionResult always(FunctionRef<bool(const Situation&, Subject&)> holds) {
  return whenever([](const Situation&) { return true; }, holds);
}

// Every call that can change the state.
constexpr void (*kEvents[])(Subject&) = {
    [](Subject& it) { it.burst.on_overdue(it.facts); },
    [](Subject& it) { it.burst.on_memory_refused(it.facts); },
    [](Subject& it) { it.burst.on_write_refused(it.facts); },
    [](Subject& it) { it.burst.on_end_of_input(); },
    [](Subject& it) { it.final_verdict(); },
};

bool no_event_changes_state(const Situation&, const Subject& before) {
  for (const auto event : kEvents) {
    Subject after = before;
    event(after);
    if (after.burst.state() != before.burst.state()) return false;
  }
  return true;
}

// ---- states ----

TEST(BurstRules, TheStateNamesWhatHasHappened) {
  EXPECT_TRUE(always([](const Situation& s, Subject& it) {
    return (it.burst.state() == State::kOverdue) == s.is_overdue() &&
           it.burst.is_stopped() == s.has_refused_write();
  }));
}

TEST(BurstRules, NothingIsDelayedOrRefusedWithoutACause) {
  EXPECT_TRUE(whenever([](const Situation& s) { return !s.is_overdue() && !s.has_refused_write(); },
                       [](const Situation&, Subject& it) {
                         return !it.must_stop_waiting() &&
                                it.admit().verdict == Verdict::kGranted && it.burst.is_on_time();
                       }));
}

TEST(BurstRules, ALongWaitIsOverdueExceptForTheUploadOfABulkLoader) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) {
        return s.sees_errors() && !s.is_overdue() && !s.has_refused_write();
      },
      [](const Situation& s, Subject& it) {
        it.burst.on_overdue(it.facts);
        const bool is_spared = s.oldest == Oldest::kUpload && !s.names_library;
        return it.burst.state() == (is_spared ? State::kOnTime : State::kOverdue);
      }));
}

// ---- no write is duplicated ----

TEST(BurstRules, AClientWhoseWriteWasSentIsNotLeftToTimeOut) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) {
        return s.is_overdue() && s.has_sent_write() && s.sees_errors() && !s.is_blocked;
      },
      [](const Situation&, Subject& it) { return it.must_stop_waiting(); }));
}

TEST(BurstRules, AnOverdueWriteRunsAgainOnlyIfItIsAloneAndItsClientWaits) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) {
        return s.is_overdue() && s.is_first_write_waiting() && s.sees_errors() && !s.is_blocked;
      },
      [](const Situation& s, Subject& it) {
        const bool runs_again = !it.must_stop_waiting();
        return runs_again == (!s.is_oldest_followed && !s.has_given_up());
      }));
}

bool is_overdue_write(const Situation& s) {
  return s.is_overdue() && s.request_writes() && s.sees_errors();
}

TEST(BurstRules, AnOverduePipelineSendsNoWrite) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) { return is_overdue_write(s) && s.is_request_followed; },
      [](const Situation&, Subject& it) { return it.admit().verdict == Verdict::kRefused; }));
}

TEST(BurstRules, OnlyAnUploadIsSentForAClientThatHasGivenUp) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) {
        return is_overdue_write(s) && s.has_given_up() && !s.is_request_followed;
      },
      [](const Situation& s, Subject& it) {
        return it.final_verdict() ==
               (s.oldest == Oldest::kUpload ? Verdict::kGranted : Verdict::kRefused);
      }));
}

TEST(BurstRules, ARequestThatArrivesJustAfterAnOverdueUploadCounts) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) {
        return is_overdue_write(s) && s.oldest == Oldest::kUpload && !s.is_request_followed;
      },
      [](const Situation&, Subject& it) {
        const Instant last_moment = kNow + Burst::kNextRequestWithin - Duration(1);
        const bool waits = it.admit().verdict == Verdict::kWaits &&
                           it.admit(last_moment).verdict == Verdict::kWaits;
        it.request.is_followed = true;
        return waits && it.admit(last_moment).verdict == Verdict::kRefused;
      }));
}

// ---- no write overtakes a refused one ----

TEST(BurstRules, EveryRefusedWriteStopsTheBurst) {
  EXPECT_TRUE(always([](const Situation&, Subject& it) {
    return it.admit().verdict != Verdict::kRefused || it.burst.is_stopped();
  }));
  EXPECT_TRUE(whenever([](const Situation& s) { return s.sees_errors(); },
                       [](const Situation&, Subject& it) {
                         it.burst.on_write_refused(it.facts);
                         return it.burst.is_stopped();
                       }));
}

TEST(BurstRules, ALackOfMemoryStopsTheBurstOnlyIfItMayHaveHitAWrite) {
  EXPECT_TRUE(whenever([](const Situation& s) { return s.sees_errors() && !s.has_refused_write(); },
                       [](const Situation& s, Subject& it) {
                         it.burst.on_memory_refused(it.facts);
                         const bool is_harmless =
                             s.first_write == FirstWrite::kNone || s.oldest != Oldest::kExclusive;
                         return it.burst.is_stopped() != is_harmless;
                       }));
}

TEST(BurstRules, AStoppedBurstStaysStopped) {
  EXPECT_TRUE(
      whenever([](const Situation& s) { return s.has_refused_write(); }, &no_event_changes_state));
}

TEST(BurstRules, AStoppedBurstUsesNoDataAndWaitsForNoMemory) {
  EXPECT_TRUE(whenever([](const Situation& s) { return s.has_refused_write() && s.sees_errors(); },
                       [](const Situation& s, Subject& it) {
                         return (s.is_blocked || it.must_stop_waiting()) &&
                                (s.request == Kind::kNoData ||
                                 it.admit().verdict == Verdict::kRefused);
                       }));
}

// The skipped reply is that of a queued command, so the new request would get its error.
TEST(BurstRules, ASkippedReplyLetsNoLaterRequestThrough) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) {
        return (s.is_overdue() || s.has_refused_write()) && s.replies == Replies::kNextSkipped &&
               s.has_queue();
      },
      [](const Situation&, Subject& it) { return it.final_verdict() == Verdict::kWaits; }));
}

// ---- nothing is lost, or refused without need ----

TEST(BurstRules, AClientThatSeesNoErrorsGetsNone) {
  const auto applies = [](const Situation& s) { return !s.sees_errors(); };
  EXPECT_TRUE(whenever(applies, [](const Situation&, Subject& it) {
    return !it.must_stop_waiting() && it.final_verdict() != Verdict::kRefused;
  }));
  EXPECT_TRUE(whenever(applies, &no_event_changes_state));
}

TEST(BurstRules, ABlockedCommandKeepsWhatItHasTaken) {
  EXPECT_TRUE(whenever([](const Situation& s) { return s.is_blocked; },
                       [](const Situation&, Subject& it) { return !it.must_stop_waiting(); }));
}

TEST(BurstRules, ARequestWithoutDataIsNeverRefused) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) { return s.request == Kind::kNoData; },
      [](const Situation&, Subject& it) { return it.final_verdict() != Verdict::kRefused; }));
}

TEST(BurstRules, ABurstThatHasStartedNoWriteKeepsWaiting) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) {
        return !s.has_refused_write() && !s.has_sent_write() && !s.is_first_write_waiting();
      },
      [](const Situation&, Subject& it) { return !it.must_stop_waiting(); }));
}

TEST(BurstRules, AnOverdueBurstGoesOnUpToItsNextWrite) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) { return s.is_overdue() && s.sees_errors() && !s.request_writes(); },
      [](const Situation&, Subject& it) {
        return it.admit().verdict == Verdict::kGranted && it.burst.state() == State::kOverdue;
      }));
}

TEST(BurstRules, ALoneOverdueWriteIsSentAndTheBurstIsOnTimeAgain) {
  EXPECT_TRUE(whenever(
      [](const Situation& s) {
        return is_overdue_write(s) && !s.is_request_followed && !s.has_given_up();
      },
      [](const Situation&, Subject& it) {
        return it.final_verdict() == Verdict::kGranted && it.burst.is_on_time();
      }));
}

TEST(BurstRules, ARequestWaitsOnlyForTheQueueOrBrieflyAfterAnUpload) {
  EXPECT_TRUE(always([](const Situation& s, Subject& it) {
    const Burst::Admission first = it.admit();
    if (first.retry_after == Duration::zero()) {
      return first.verdict != Verdict::kWaits ||
             (s.has_queue() && s.replies == Replies::kNextSkipped);
    }
    return s.oldest == Oldest::kUpload && first.retry_after <= Burst::kNextRequestWithin &&
           it.admit(kNow + first.retry_after).verdict != Verdict::kWaits;
  }));
}

TEST(BurstRules, EachUploadHasItsOwnWaitForTheNextRequest) {
  constexpr Duration kWhole = Burst::kNextRequestWithin;
  Burst burst;
  EXPECT_EQ(burst.await_next_request(/*is_followed=*/false, kNow), kWhole);
  EXPECT_EQ(burst.await_next_request(/*is_followed=*/false, kNow + kWhole / 2), kWhole / 2);
  EXPECT_EQ(burst.await_next_request(/*is_followed=*/true, kNow + kWhole / 2), Duration::zero());
  EXPECT_EQ(burst.await_next_request(/*is_followed=*/false, kNow + kWhole), kWhole);
  EXPECT_EQ(burst.await_next_request(/*is_followed=*/false, kNow + 2 * kWhole), Duration::zero());
  EXPECT_EQ(burst.await_next_request(/*is_followed=*/false, kNow + 3 * kWhole), kWhole);
}

}  // namespace burst_test
}  // namespace
}  // namespace ram::resp
