// Node::transact: retries an optimistic transaction until an attempt takes effect.
//
// RetryPolicy decides what follows each step. An attempt that changes nothing waits only for the
// keys that it has read, and then checks them again. If one has changed, the next attempt may read
// any key, so it waits for all of them.
//
// An attempt fails if its function returns an error or throws, or if it exceeds a limit. It then
// loses its edits, and is one that changes nothing. So a failure counts only if what the function
// has read was current.

#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <variant>

#include "api/attempt_inside.h"
#include "api/batch_access.h"
#include "api/node_inside.h"
#include "api/table_access.h"
#include "base/check.h"
#include "base/retry_policy.h"
#include "base/text.h"
#include "ram/detail_coroutines.h"
#include "ram/node.h"
#include "ram/reservation.h"
#include "store/reading.h"

namespace ram {
namespace {

using Program = std::function<Status(Attempt&)>;

Status check(const Program& program, const WriteOptions& options) {
  if (!program) return Status::invalid("the transaction function is empty; pass one");
  return check_options(options);
}

Status thrown_by_program(const std::string& what) {
  return Status::invalid("the function threw an exception" + what + "; not applied");
}

uint64_t seed_at(Instant now) {
  return static_cast<uint64_t>(now.time_since_epoch().count());
}

}  // namespace

// The attempts of one call. It turns the steps of RetryPolicy into requests, which its caller may
// wait for or not. `Inside` is Node::Inside.
template <class Inside>
class Trials {
 public:
  using End = Result<uint64_t>;
  using Passage = typename Inside::Passage;  // then on_passed()
  // The caller's next action. Batch: commit it, then call on_committed(). Duration: wait that long,
  // then call resume(). ReservationOptions: request a reservation, then call on_reserved().
  using Next = std::variant<End, Passage, Batch, Duration, ReservationOptions>;

  Trials(Node& node, Inside& inside, Program program, const WriteOptions& options)
      : node_(node),
        inside_(inside),
        program_(std::move(program)),
        deadline_(inside.deadline(options.timeout)),
        patience_(left()),
        policy_({.seed = seed_at(now()), .needs_reservation = needs_reservation}) {}

  Node& node() const { return node_; }
  Duration left() const { return deadline_ - now(); }

  // For a program that has no caller to throw to: an exception becomes the result. Otherwise the
  // step that would end the call rethrows it.
  void return_exceptions() { rethrows_ = false; }

  Next resume() { return follow(policy_.after_pause(budget())); }

  Next run() {
    const Instant began = now();
    // Not movable.
    std::unique_ptr<Attempt> attempt(new Attempt(node_.attempt()));
    // The store of a destroyed node is empty, and the program must not see that.
    if (inside_.home.is_elsewhere()) return End(inside_.is_here());
    if (reservation_) {
      reservation_->run([&] { call_program(*attempt); });
    } else {
      call_program(*attempt);
    }
    // It also replaces the program's own error, which may be a result of the missing rows.
    if (Status range = inside_.take_range_error(*attempt); !range.ok() && !thrown_) {
      returned_ = range;
    }
    return after_run(std::move(attempt), now() - began);
  }

  // Commits the Batch that run() has returned.
  void commit(Batch batch, Callback<Result<BatchResult>> callback) {
    if (!reservation_) return inside_.commit(std::move(batch), deadline_, std::move(callback));
    if (step_ == Step::kPrepare) {
      return reservation_->run(
          [&] { inside_.commit(std::move(batch), deadline_, std::move(callback)); });
    }
    std::exchange(reservation_, std::nullopt)
        ->commit(std::move(batch), {.timeout = left()}, std::move(callback));
  }

  Next on_reserved(Result<Reservation> reserved) {
    if (!reserved.ok()) no_reservation_ = reserved.status();
    const Step step = policy_.on_reserved(budget());
    if (step == Step::kRun && reserved.ok()) reservation_.emplace(*std::move(reserved));
    // Other writers must not wait for a run that will probably be too late to commit.
    if (policy_.spare_time(budget()) <= policy_.run_time()) reservation_.reset();
    return follow(step);
  }

  Next on_passed(const Status& passed) {
    const std::unique_ptr<Attempt> unsure = std::move(unsure_);
    if (!passed.ok()) return End(passed);
    if (unsure == nullptr) return follow(policy_.on_barrier(budget()));
    const Step step = policy_.on_recheck(inside_.still_holds(*unsure));
    return follow(step == Step::kReadBarrier && has_asked_ ? policy_.on_barrier(budget()) : step);
  }

  Next on_committed(const Result<BatchResult>& done) {
    if (step_ == Step::kPrepare) {
      if (policy_.on_prepared(done.status(), budget()) == Step::kRun) return run();
      return End(RetryPolicy::preparation_error(done.status()));
    }
    if (!done.ok()) return End(done.status());
    if (done->outcome == Outcome::kApplied) return End(done->revision);
    if (done->outcome == Outcome::kWrongKind) return End(attempt_met_collection(wrong_kind_));
    if (done->outcome != Outcome::kConditionFailed) {
      return End(Status::invalid(
          "an expiry time is beyond 64 bits of milliseconds by the leader's clock"));
    }
    return follow(policy_.on_conflict(now() - sent_, budget()));
  }

 private:
  using Step = RetryPolicy::Step;

  Instant now() const { return inside_.runtime->now(); }
  TimeBudget budget() const { return {left(), patience_}; }

  void call_program(Attempt& attempt) {
    thrown_ = nullptr;
    try {  // tidy: exception: the program's, which may be the result of a stale snapshot
      returned_ = program_(attempt);
    } catch (const std::exception& error) {  // tidy: exception: the same
      thrown_ = std::current_exception();
      returned_ = thrown_by_program(": " + printable(error.what()));
    } catch (...) {  // tidy: exception: the same
      thrown_ = std::current_exception();
      // The unwinding of pthread_exit() and pthread_cancel() cannot be kept, and must not stop.
      if (!thrown_ && rethrows_) throw;  // tidy: exception: the same
      returned_ = thrown_by_program("");
    }
  }

  Next after_run(std::unique_ptr<Attempt> attempt, Duration took) {
    if (!returned_.ok()) {
      attempt->undo();
      // A failure that depends on no read needs no quorum.
      if (attempt->batch().empty()) {
        reservation_.reset();
        return failure();
      }
    }
    std::optional<Batch> preparation = policy_.prepare(*attempt, time_);
    step_ = policy_.on_run({attempt->changes(), preparation.has_value(), took}, budget());
    if (step_ == Step::kPrepare) return *std::move(preparation);
    if (step_ == Step::kCommit) {
      Batch batch = attempt->batch();
      // The log would never see this batch, so its guards would not be checked.
      if (!BatchAccess::is_valid(batch)) {
        returned_ = BatchAccess::why_invalid(batch);
        return after_run(std::move(attempt), took);
      }
      sent_ = now();
      wrong_kind_ = inside_.wrong_kind_of(*attempt);
      return batch;
    }
    reservation_.reset();
    if (step_ != Step::kReadBarrier) return follow(step_);
    inside_.let_go(*attempt);
    unsure_ = std::move(attempt);
    const Passage passage = inside_.passage(*unsure_);
    has_asked_ = passage.kind == Passage::Kind::kAsk;
    return passage;
  }

  // Requires: the last run has failed, and what it has read was current.
  End failure() const {
    if (thrown_ && rethrows_) std::rethrow_exception(thrown_);
    return returned_;
  }

  Status outrun() const {
    std::string message =
        "the transaction kept conflicting with other writes until its deadline; not applied";
    if (!no_reservation_.ok()) message += "; " + no_reservation_.message();
    return Status::unavailable(std::move(message));
  }

  // For the steps that need no attempt.
  Next follow(Step step) {
    switch (step) {
      case Step::kRun:
        return run();
      case Step::kReadBarrier:
        return inside_.passage_of_all(Reads::kLocal);
      case Step::kPause:
        return policy_.pause();
      case Step::kReserve:
        return ReservationOptions{.run_time = policy_.run_time(),
                                  .conflicts = policy_.conflicts(),
                                  .timeout = policy_.spare_time(budget())};
      case Step::kDone:
        return returned_.ok() ? End(uint64_t{0}) : failure();
      default:
        RAM_CHECK(step == Step::kGiveUp);
        return End(outrun());
    }
  }

  Node& node_;
  Inside& inside_;
  Program program_;
  bool rethrows_ = true;
  Status returned_;            // of the last run; an error if it has thrown
  std::exception_ptr thrown_;  // by the last run
  const Instant deadline_;
  const Duration patience_;
  RetryPolicy policy_;
  Step step_ = Step::kRun;  // that followed the last run
  std::optional<Reservation> reservation_;
  std::optional<Kind> wrong_kind_;  // of the attempt that was sent last
  Status no_reservation_;           // the last refusal
  CallTime time_;
  bool has_asked_ = false;  // the wait for `unsure_` asks the leader, which covers all keys
  Instant sent_{};          // the last commit
  std::unique_ptr<Attempt> unsure_;  // changed nothing, and may have read a stale snapshot
};

namespace {

// Starts the step `next`, which is not an End. When it is over, `then` gets a function that takes
// `trials`, may run the program, and returns the following step. Only that function needs `trials`.
template <class Inside, class Then>
void start_step(Inside& inside, Trials<Inside>& trials, typename Trials<Inside>::Next next,
                const Then& then) {
  using Self = Trials<Inside>;
  if (const auto* const passage = std::get_if<typename Inside::Passage>(&next)) {
    inside.pass(*passage, {.timeout = trials.left()}, [then](const Status& passed) {
      then([passed](Self& self) { return self.on_passed(passed); });
    });
  } else if (auto* const batch = std::get_if<Batch>(&next)) {
    trials.commit(std::move(*batch), [then](Result<BatchResult> result) {
      then([done = std::move(result)](Self& self) { return self.on_committed(done); });
    });
  } else if (const auto* const wanted = std::get_if<ReservationOptions>(&next)) {
    Reservation::request(trials.node(), *wanted, [then](Result<Reservation> reserved) {
      // Shared, because a std::function must be copyable.
      then([held = std::make_shared<Result<Reservation>>(std::move(reserved))](Self& self) {
        return self.on_reserved(std::move(*held));
      });
    });
  } else if (const Duration pause = std::get<Duration>(next); pause == Duration::zero()) {
    then([](Self& self) { return self.resume(); });
  } else {
    inside.runtime->wake_at(inside.runtime->now() + pause, [then](const Status& woken) {
      then([woken](Self& self) { return woken.ok() ? self.resume() : Result<uint64_t>(woken); });
    });
  }
}

// Performs the step `next` of `trials` and all later steps, on the node's thread. The callbacks of
// the steps share `trials`.
template <class Inside>
void go_on(Inside& inside, const std::shared_ptr<Trials<Inside>>& trials,
           typename Trials<Inside>::Next next,
           const std::shared_ptr<Callback<Result<uint64_t>>>& callback) {
  if (auto* const end = std::get_if<Result<uint64_t>>(&next)) return (*callback)(std::move(*end));
  start_step(inside, *trials, std::move(next), [&inside, trials, callback](const auto& following) {
    go_on(inside, trials, following(*trials), callback);
  });
}

}  // namespace

struct [[gnu::visibility("hidden")]] detail::Turn::Inside {
  using Steps = Trials<TableAccess::NodeInside>;
  using Following = std::function<Steps::Next(Steps&)>;

  Table table;  // keeps the node valid
  Program program;
  WriteOptions options;
  std::optional<Steps> trials = {};  // from the first step on
  // Shared with the callback of the step under way, which sets it.
  std::shared_ptr<Following> following = {};
};

detail::Turn::Turn(Table table, Program program, const WriteOptions& options)
    : inside_(new Inside{std::move(table), std::move(program), options}) {}
detail::Turn::Turn(Turn&& other) noexcept = default;
detail::Turn::~Turn() = default;

std::optional<Result<uint64_t>> detail::Turn::take(Callback<Status> ready) {
  auto& [table, program, options, trials, following] = *inside_;
  auto& node = TableAccess::mutable_inside(table);
  // Only the first step checks this, because a commit's result stands even if the node has gone.
  if (!trials) {
    if (Status here = node.is_here(); !here.ok()) return here;
    if (Status wrong = check(program, options); !wrong.ok()) return wrong;
    trials.emplace(TableAccess::node(table), node, std::move(program), options);
  }
  Inside::Steps::Next next = following ? (*following)(*trials) : trials->run();
  if (auto* const end = std::get_if<Result<uint64_t>>(&next)) return std::move(*end);
  following = std::make_shared<Inside::Following>();
  start_step(node, *trials, std::move(next),
             [to = following, ready = std::move(ready)](Inside::Following step) {
               *to = std::move(step);
               ready(Status());
             });
  return std::nullopt;
}

void Node::Inside::let_go(Attempt& attempt) {
  attempt.let_go();
}

std::optional<Kind> Node::Inside::wrong_kind_of(const Attempt& attempt) {
  const auto& wrong = attempt.edits_->attempt.wrong_kind;
  return wrong ? std::optional(attempt.find(wrong->table, wrong->key).kind()) : std::nullopt;
}

Status Node::Inside::take_range_error(Attempt& attempt) {
  const std::string* const table = attempt.edits_->overlooked_table();
  if (table == nullptr) return {};
  Status error = range_hid_keys("the table '" + printable(*table) + "'");
  attempt.edits_->unordered.clear();
  return error;
}

bool Node::Inside::still_holds(const Attempt& attempt) const {
  return attempt.edits_->attempt.holds(store::Reading(runtime->slot())) && !home.is_elsewhere();
}

Attempt Node::attempt() const {
  const node::Runtime& runtime = *inside_->runtime;
  const auto wall = std::chrono::system_clock::now();  // tidy: clock: for answers, not for edits
  return Attempt(&runtime.slot(), runtime.audience(),
                 std::chrono::floor<std::chrono::milliseconds>(wall.time_since_epoch()).count());
}

Result<uint64_t> Node::transact(const std::function<void(Attempt&)>& program,
                                WriteOptions options) {
  const auto uncopied = [&program](Attempt& attempt) {
    program(attempt);
    return Status();
  };
  return transact_fallible(program ? Program(uncopied) : Program(), options);
}

void Node::transact(std::function<void(Attempt&)> program, WriteOptions options,
                    Callback<Result<uint64_t>> callback) {
  transact_fallible(Fallible<Attempt&>(std::move(program)).function, options, std::move(callback));
}

Result<uint64_t> Node::transact_fallible(Program program, WriteOptions options) {
  if (Status refused = inside_->may_block(); !refused.ok()) return refused;
  if (Status wrong = check(program, options); !wrong.ok()) return wrong;
  Trials<Inside> trials(*this, *inside_, std::move(program), options);
  for (Trials<Inside>::Next next = trials.run();;) {
    if (auto* const end = std::get_if<Result<uint64_t>>(&next)) return std::move(*end);
    if (const auto* const passage = std::get_if<Inside::Passage>(&next)) {
      next = trials.on_passed(inside_->pass(*passage, {.timeout = trials.left()}));
    } else if (auto* const batch = std::get_if<Batch>(&next)) {
      next = trials.on_committed(inside_->wait_for<Result<BatchResult>>(
          [&](auto callback) { trials.commit(std::move(*batch), std::move(callback)); }));
    } else if (const auto* const wanted = std::get_if<ReservationOptions>(&next)) {
      next = trials.on_reserved(Reservation::request(*this, *wanted));
    } else {
      std::this_thread::sleep_for(std::get<Duration>(next));  // tidy: sleep: lets others get ahead
      next = trials.resume();
    }
  }
}

void Node::transact_fallible(Program program, WriteOptions options,
                             Callback<Result<uint64_t>> callback) {
  if (!inside_->admits(callback)) return;
  if (Status wrong = check(program, options); !wrong.ok()) return callback(std::move(wrong));
  auto trials = std::make_shared<Trials<Inside>>(*this, *inside_, std::move(program), options);
  trials->return_exceptions();
  auto told = std::make_shared<Callback<Result<uint64_t>>>(std::move(callback));
  inside_->runtime->look(
      [&inside = *inside_, trials, told](const Status& seen, const node::NodeCore*, Instant) {
        go_on(inside, trials, seen.ok() ? trials->run() : Result<uint64_t>(seen), told);
      });
}

}  // namespace ram
