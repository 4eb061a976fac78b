#include "cli/serve/bootstrap_sink.h"

#include <chrono>
#include <optional>
#include <thread>
#include <utility>

#include "access/password.h"
#include "access/users.h"
#include "base/ascii.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/retry_policy.h"
#include "cli/common/wall_clock.h"
#include "cli/load/load_survey.h"
#include "resp/exec/function_bootstrap.h"
#include "resp/exec/on_attempt.h"
#include "resp/exec/staged_upload.h"
#include "resp/registry/access_request.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"

namespace ram::cli {
namespace {
namespace bootstrap_sink {

constexpr std::string_view kPositionKey = "position";
constexpr std::chrono::seconds kPartTimeout{5};
constexpr size_t kCommandsMax = 1'000;
constexpr size_t kWordsMax = 8'000;
constexpr size_t kBytesMax = size_t{1} << 20;

class SystemClock final : public Clock {
 public:
  Instant now() const override {
    return Instant(std::chrono::steady_clock::now().time_since_epoch());
  }
  WallMs wall() const override { return WallMs{wall_ms()}; }
};

Status status_of(const resp::Command& command, std::string_view reply) {
  if (!reply.starts_with('-')) return {};
  return Status::invalid(to_upper(command.name) + ": " +
                         std::string(reply.substr(1, reply.find('\r') - 1)));
}

Status add_user(resp::Words words, Batch& batch) {
  access::Rules rules;
  if (words.size() < 4 || !rules.change(words.subspan(3), resp::catalogue()).ok()) {
    return Status::invalid("user with an unknown ACL rule");
  }
  const access::Account account{access::random_digits(16), std::move(rules)};
  batch.put(access::kUsersTable, words[2], account.text());
  return {};
}

// Requires: `command` has a WriteHandler.
Status add_write(const resp::Command& command, std::string_view table, resp::Words words,
                 Batch& batch, resp::AnswerWriter& answer) {
  const SystemClock clock;
  const resp::RequestContext context{.clock = &clock};
  std::string error;
  resp::Reply reply(error, resp::Version::k2);
  answer = resp::run_write(command, context, table, words, batch, reply).answer;
  return status_of(command, error);
}

std::string run_update(const resp::Command& command, Node& node, Attempt& attempt,
                       std::string_view table, resp::Words words) {
  const SystemClock clock;
  const resp::RequestContext context{.node = &node, .clock = &clock};
  resp::UpdateCall call{.context = context, .attempt = attempt, .table = table, .words = words};
  if (command.is_data_command()) return resp::reply_on_attempt(command, call, resp::Version::k2);
  std::string encoded;
  resp::Reply reply(encoded, resp::Version::k2);
  resp::change_libraries(command, call, reply);
  return encoded;
}

}  // namespace bootstrap_sink
}  // namespace

std::string why_not_bootstrapped(std::string_view table, resp::Words words) {
  Batch scratch;
  if (is_user(words)) return bootstrap_sink::add_user(words, scratch).message();
  const resp::Command& command = *resp::find_command(words);
  const std::string name = to_upper(command.name);
  if (resp::changes_libraries(command)) return "";
  // RAM.CREATE is a write that MULTI refuses, and yet it can be a step of a batch.
  if (!command.is_data_command() && !command.is<resp::WriteHandler>()) {
    return name + " (not while bootstrapping)";
  }
  bool fits = true;
  resp::for_each_key(command, words,
                     [&fits](std::string_view key) { fits = fits && key.size() <= kKeyBytesMax; });
  if (!fits) return name + " (its key is too long)";
  if (!command.is<resp::WriteHandler>()) return "";
  resp::AnswerWriter answer = nullptr;
  return bootstrap_sink::add_write(command, table, words, scratch, answer).message();
}

BootstrapSink::BootstrapSink(Node& node, uint64_t revision, Commit commit)
    : node_(node), revision_(revision), commit_(std::move(commit)) {
  const Moment now = node.moment();
  const std::optional<Found> left = now.get(resp::kBootstrapTable, bootstrap_sink::kPositionKey);
  if (left) position_revision_ = left->revision;  // of an earlier loader
  batch_ = guarded();
}

Status BootstrapSink::write(std::string_view table, resp::Words words, std::string /*position*/,
                            std::string /*origin*/) {
  return amend(table, words);
}

void BootstrapSink::leave_out(const std::string& what, uint64_t /*count*/, std::string /*position*/,
                              std::string_view /*origin*/) {
  failure_ = Status::invalid("it cannot be loaded: " + what);
}

Status BootstrapSink::amend(std::string_view table, resp::Words words) {
  const resp::Command& command = *resp::find_command(words);
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size();
  if (bytes_ + bytes > bootstrap_sink::kBytesMax || words_ >= bootstrap_sink::kWordsMax ||
      commands_ >= bootstrap_sink::kCommandsMax) {
    if (Status flushed = flush(); !flushed.ok()) return flushed;
  }
  // Only update() can store a value in parts.
  const bool may_need_parts = bytes > bootstrap_sink::kBytesMax && command.name == "restore";
  // RENAME and MOVE copy a string, which the size of the batch does not show.
  const bool moves_value = command.group == resp::Group::kGeneric && command.keys.any() &&
                           (command.keys.begin()->use & resp::use::kAccess) != 0;
  if (is_user(words)) {
    if (Status added = bootstrap_sink::add_user(words, batch_.step()); !added.ok()) return added;
  } else if (command.is<resp::WriteHandler>() && !may_need_parts && !moves_value) {
    Step step{.index = batch_.steps(), .command = &command, .answer = nullptr};
    Status added = bootstrap_sink::add_write(command, table, words, batch_.step(), step.answer);
    if (!added.ok()) return added;
    steps_.push_back(step);
  } else {
    return update(command, table, words);
  }
  ++commands_;
  words_ += words.size();
  bytes_ += bytes;
  return {};
}

Status BootstrapSink::flush() {
  if (!failure_.ok() || commands_ == 0) return failure_;
  const Result<BatchResult> result = commit_(batch_);
  if (!result.ok()) return result.status();
  const Result<bool> applied = advance();
  if (!applied.ok()) return applied.status();
  if (!*applied) return Status::invalid("the cluster has refused a part of it");
  // There are no answers if the transaction had applied before it was sent again.
  for (const Step& step : std::exchange(steps_, {})) {
    if (step.index >= result->steps.size()) break;
    std::string encoded;
    resp::Reply reply(encoded, resp::Version::k2);
    resp::reply_to_write(step.answer, result->steps[step.index], reply);
    if (Status ran = bootstrap_sink::status_of(*step.command, encoded); !ran.ok()) return ran;
  }
  commands_ = words_ = bytes_ = 0;
  return {};
}

// A command that reads before it writes is a transaction of its own.
Status BootstrapSink::update(const resp::Command& command, std::string_view table,
                             resp::Words words) {
  if (const std::string why = why_not_bootstrapped(table, words); !why.empty()) {
    return Status::invalid(why);
  }
  if (Status flushed = flush(); !flushed.ok()) return flushed;
  CallTime time;
  RetryPolicy policy;
  for (;;) {
    Batch batch;
    std::optional<resp::StagedUpload> upload;
    bool guards_hold = false;
    RetryPolicy::Step step = RetryPolicy::Step::kRun;
    {
      Attempt attempt = node_.attempt();
      const Result<BatchResult> guards = attempt.apply(guarded());
      if (!guards.ok()) return guards.status();
      guards_hold = guards->outcome == Outcome::kApplied;
      if (guards_hold) {
        const std::string reply = bootstrap_sink::run_update(command, node_, attempt, table, words);
        if (Status ran = bootstrap_sink::status_of(command, reply); !ran.ok()) return ran;
        std::optional<Batch> removals = policy.prepare(attempt, time);
        step = policy.on_run({.changes = true, .needs_preparation = removals.has_value()});
        batch = removals ? std::move(*removals) : attempt.batch();
        if (!removals && resp::StagedUpload::is_needed(attempt)) {
          upload.emplace(node_, attempt, /*allows_oom=*/false);
        }
      }
    }
    if (upload) {
      const Result<BatchResult> sent = upload->run(bootstrap_sink::kPartTimeout);
      if (!sent.ok() && sent.status().code() != Code::kUnavailable) return sent.status();
      // An empty commit waits for a leader, and then the command runs again.
      if (!sent.ok() || sent->outcome != Outcome::kApplied) batch = Batch();
    }
    if (guards_hold) {
      if (const Result<BatchResult> result = commit_(batch); !result.ok()) return result.status();
    }
    const Result<bool> applied = advance();
    if (!applied.ok() || *applied) return applied.status();
    step = step == RetryPolicy::Step::kPrepare ? policy.on_prepared({}) : policy.on_conflict({});
    if (step != RetryPolicy::Step::kPause) continue;
    std::this_thread::sleep_for(policy.pause());  // tidy: sleep: back-off after a conflict
  }
}

Result<std::vector<int64_t>> BootstrapSink::deadlines(std::string_view table,
                                                      const std::vector<std::string_view>& keys) {
  const Moment now = node_.moment();
  std::vector<int64_t> times;
  for (const std::string_view key : keys) {
    const std::optional<Ending> ending = now.ending(table, key);
    times.push_back(ending ? ending->at.time_since_epoch().count() : resp::kKeyHasNoTtl);
  }
  return times;
}

Result<std::vector<RespValue>> BootstrapSink::read_all(std::string_view table, const Reads& reads) {
  Attempt attempt = node_.attempt();
  std::vector<RespValue> found;
  for (const resp::Words words : reads) {
    const resp::Command& command = *resp::find_command(words);
    const std::string reply = bootstrap_sink::run_update(command, node_, attempt, table, words);
    ReplyReader reader(ReplyReader::Mode::kBuildValues);
    std::string_view bytes = reply;
    if (reader.next(bytes) != ReplyReader::Next::kReply) {
      return Status::invalid("a reply is too large");
    }
    if (found.emplace_back(reader.take_value()).reason == Reason::kWrongType) continue;
    if (Status ran = bootstrap_sink::status_of(command, reply); !ran.ok()) return ran;
  }
  return found;
}

Status BootstrapSink::finish() {
  if (Status flushed = flush(); !flushed.ok()) return flushed;
  batch_.erase(resp::kBootstrapTable, bootstrap_sink::kPositionKey);
  batch_.erase(resp::kBootstrapTable, resp::kBootstrapKey);
  const Result<BatchResult> result = commit_(batch_);
  if (!result.ok() || result->outcome == Outcome::kApplied) return result.status();
  return advance().status();
}

Batch BootstrapSink::guarded() const {
  Batch batch;
  batch.if_revision(resp::kBootstrapTable, resp::kBootstrapKey, revision_);
  if (position_revision_ == 0) {
    batch.if_absent(resp::kBootstrapTable, bootstrap_sink::kPositionKey);
  } else {
    batch.if_revision(resp::kBootstrapTable, bootstrap_sink::kPositionKey, position_revision_);
  }
  batch.put(resp::kBootstrapTable, bootstrap_sink::kPositionKey, next_position());
  return batch;
}

std::string BootstrapSink::next_position() const {
  return std::to_string(revision_) + " " + std::to_string(transactions_ + 1);
}

Result<bool> BootstrapSink::advance() {
  // This node has applied the transaction whose outcome it knows.
  const Moment now = node_.moment();
  const std::optional<Found> state = now.get(resp::kBootstrapTable, resp::kBootstrapKey);
  if (!state || state->revision != revision_) {
    return Status::unavailable("another member has taken the bootstrap over");
  }
  const std::optional<Found> position =
      now.get(resp::kBootstrapTable, bootstrap_sink::kPositionKey);
  if (!position || position->value != next_position()) return false;
  position_revision_ = position->revision;
  ++transactions_;
  batch_ = guarded();
  return true;
}

}  // namespace ram::cli
