// Node::transact: attempts, until one takes effect.
//
// No attempt needs a fence to begin: if what it saw was old, its guards do not hold, and when that
// is known, what came between is here. Only one that changes nothing is never held against the log;
// so what it looked at is looked at once more, when this node has all that was acknowledged of it
// before. If that has changed, the next attempt may look at anything else: it has a fence.

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "api/attempt_inside.h"
#include "api/node_inside.h"
#include "base/pauses.h"
#include "ram/node.h"
#include "store/reading.h"

namespace ram {
namespace {

using Program = std::function<void(Attempt&)>;

Status check(const Program& program, const WriteOptions& options) {
  if (!program) return Status::invalid("there is no program to run; pass one");
  return check_options(options);
}

Status outrun() {
  return Status::unavailable(
      "other writes came between, each time, until the deadline; not applied");
}

// Nothing: somebody else was faster, and another attempt may do better.
std::optional<Result<uint64_t>> ended(const Result<BatchResult>& done) {
  if (!done.ok()) return done.status();
  if (done->outcome == Outcome::kApplied) return done->revision;
  if (done->outcome == Outcome::kConditionFailed) return std::nullopt;
  return Status::invalid("an end is beyond 64 bits of milliseconds by the leader's clock");
}

uint64_t seed_at(Instant now) {
  return static_cast<uint64_t>(now.time_since_epoch().count());
}

// The callback form's own state; shared by the callbacks of its steps. `Inside` is Node::Inside.
template <class Inside>
struct Trials : std::enable_shared_from_this<Trials<Inside>> {
  Trials(Node& of, Inside& in) : node(of), inside(in), pauses(seed_at(in.runtime->now())) {}

  // Node's thread.
  void run() {
    // Not movable; nor is the function that will own it, unless it shares it.
    const std::shared_ptr<Attempt> attempt(new Attempt(node.attempt()));
    program(*attempt);
    if (attempt->changes()) return commit(attempt->batch());
    if (is_fresh) return callback(uint64_t{0});
    inside.let_go(*attempt);
    pass(inside.passage(*attempt), [this, attempt] {
      if (inside.still_holds(*attempt)) return callback(uint64_t{0});
      pass(inside.passage_of_all(Reads::kLocal), [this] { again(); });
    });
  }

  // `then` runs while this exists.
  template <class Then>
  void pass(const typename Inside::Passage& passage, Then then) {
    inside.pass(passage, {.timeout = deadline - inside.runtime->now()},
                [self = this->shared_from_this(), then](const Status& passed) {
                  passed.ok() ? then() : self->callback(passed);
                });
  }

  void commit(Batch batch) {
    inside.commit(std::move(batch), deadline,
                  [self = this->shared_from_this()](const Result<BatchResult>& done) {
                    if (auto result = ended(done)) return self->callback(*std::move(result));
                    self->again();
                  });
  }
  void again() {
    is_fresh = true;
    const Instant now = inside.runtime->now();
    if (now >= deadline) return callback(outrun());
    const Duration pause = pauses.next(deadline - now);
    if (pause == Duration::zero()) return run();
    inside.runtime->wake_at(now + pause, [self = this->shared_from_this()](const Status& woken) {
      woken.ok() ? self->run() : self->callback(woken);
    });
  }

  Node& node;
  Inside& inside;
  Program program;
  Instant deadline;
  Callback<Result<uint64_t>> callback;
  Pauses pauses;
  bool is_fresh = false;  // a Moment taken now shows what was acknowledged before the call
};

}  // namespace

void Node::Inside::let_go(Attempt& attempt) {
  attempt.let_go();
}

bool Node::Inside::still_holds(const Attempt& attempt) const {
  return attempt.edits_->attempt.holds(store::Reading(runtime->slot()));
}

Attempt Node::attempt() const {
  const node::Runtime& runtime = *inside_->runtime;
  const auto wall = std::chrono::system_clock::now();  // tidy: clock: for answers, not for edits
  return Attempt(&runtime.slot(), runtime.audience(),
                 std::chrono::floor<std::chrono::milliseconds>(wall.time_since_epoch()).count());
}

Result<uint64_t> Node::transact(const Program& program, WriteOptions options) {
  if (Status refused = inside_->may_block(); !refused.ok()) return refused;
  if (Status wrong = check(program, options); !wrong.ok()) return wrong;
  const Instant deadline = inside_->deadline(options.timeout);
  const auto left = [&] { return deadline - inside_->runtime->now(); };
  Pauses pauses(seed_at(inside_->runtime->now()));
  bool is_fresh = false;  // as in Trials
  while (true) {
    std::optional<Batch> batch;
    {
      Attempt attempt = this->attempt();
      program(attempt);
      if (attempt.changes()) {
        batch = attempt.batch();
      } else if (is_fresh) {
        return uint64_t{0};
      } else {
        inside_->let_go(attempt);
        Status passed = inside_->pass(inside_->passage(attempt), {.timeout = left()});
        if (!passed.ok()) return passed;
        if (inside_->still_holds(attempt)) return uint64_t{0};
        passed = inside_->pass(inside_->passage_of_all(Reads::kLocal), {.timeout = left()});
        if (!passed.ok()) return passed;
      }
    }
    if (batch) {
      if (auto result = ended(inside_->commit(*std::move(batch), deadline))) {
        return *std::move(result);
      }
    }
    is_fresh = true;
    if (left() <= Duration::zero()) return outrun();
    std::this_thread::sleep_for(pauses.next(left()));  // tidy: sleep: lets others get ahead
  }
}

void Node::transact(Program program, WriteOptions options, Callback<Result<uint64_t>> callback) {
  if (!inside_->admits(callback)) return;
  if (Status wrong = check(program, options); !wrong.ok()) return callback(std::move(wrong));
  auto trials = std::make_shared<Trials<Inside>>(*this, *inside_);
  trials->program = std::move(program);
  trials->deadline = inside_->deadline(options.timeout);
  trials->callback = std::move(callback);
  inside_->runtime->look([trials](const Status& seen, const node::NodeCore*, Instant) {
    seen.ok() ? trials->run() : trials->callback(seen);
  });
}

}  // namespace ram
