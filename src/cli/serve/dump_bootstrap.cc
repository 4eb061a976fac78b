#include "cli/serve/dump_bootstrap.h"

#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "access/users.h"
#include "api/server_port.h"
#include "base/named_thread.h"
#include "base/revision_floor.h"
#include "base/table_name.h"
#include "base/text.h"
#include "cli/common/wall_clock.h"
#include "cli/load/load_losses.h"
#include "cli/serve/bootstrap_sink.h"
#include "resp/exec/setting_bootstrap.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/bootstrap.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;
using resp::kBootstrapKey;
using resp::kBootstrapTable;

constexpr auto kSayEvery = 10s;
constexpr auto kLookEvery = 50ms;
// Nodes that are started together need some time to report their dumps.
constexpr auto kNoHurry = 3s;
constexpr std::string_view kFloorKey = "floor";  // in kBootstrapTable

// Waits for the callback that `ask` passes to the node.
template <class Answer, class Ask>
Answer await_answer(const Ask& ask) {
  const auto answer = std::make_shared<std::promise<Answer>>();  // shared: with the node's thread
  std::future<Answer> result = answer->get_future();
  ask([answer](Answer given) { answer->set_value(std::move(given)); });
  return result.get();
}

// Removes the part of `text` up to the next blank, and returns it.
std::string_view take_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

// The time of an append-only file ends in "+" and a count, and serves only to compare two files.
std::string describe_dump(const std::string& time) {
  return time.find('+') == std::string::npos ? "the dump of " + time : "an append-only file";
}

uint64_t count_keys(Node& node) {
  Attempt now = node.attempt();
  std::vector<std::string> tables;
  now.tables([&tables](std::string_view name) {
    if (!is_system_table(name)) tables.emplace_back(name);
  });
  uint64_t keys = 0;
  for (const std::string& table : tables) keys += now.size(table);
  return keys;
}

// The cluster was empty, so any evicted or missing key came from the file.
KeyLosses losses_of(Node& node, const FedFile& fed, uint64_t kept_keys) {
  KeyLosses losses{.expired = fed.expired_keys};
  const Result<NodeStatus> status = node.status();
  if (!status.ok()) return losses;
  const uint64_t explained = kept_keys + fed.expired_keys + status->expired_keys;
  const uint64_t rest = fed.keys - std::min(fed.keys, explained);
  // Other nodes evict too, so this node's counter can be too low, or even 0.
  const bool is_full = status->memory_bytes > status->memory_bytes_max / 8 * 7;
  if (status->evicted_keys > 0 || is_full) {
    losses.evicted = fed.keys == 0 ? status->evicted_keys : rest;
  } else {
    losses.expired += rest;  // by the cluster's clock
  }
  return losses;
}

// The dump of a full cluster must fit again. That cluster may have been a little over its limit,
// and a collection's size depends on the order of its writes, which a dump does not keep.
bool is_within_restore_margin(const NodeStatus& status) {
  const uint64_t limit = status.memory_bytes_max;
  return status.memory_bytes <= limit + limit / 16 + kLoadOverheadBytes;
}

}  // namespace

// ---- the key's value ----

std::string encode(const BootstrapState& state) {
  std::string text = "1 " + std::to_string(state.writes) + " " + std::to_string(state.loader) +
                     " " + (state.time.empty() ? "-" : state.time);
  for (const auto& [member, time] : state.dumps) {
    text += " " + std::to_string(member) + " " + time;
  }
  return text;
}

std::optional<BootstrapState> decode_bootstrap_state(std::string_view text) {
  if (take_word(text) != "1") return std::nullopt;
  const std::optional<uint64_t> writes = resp::parse_u64(take_word(text));
  const std::optional<uint64_t> loader = resp::parse_u64(take_word(text));
  if (!writes || !loader) return std::nullopt;
  BootstrapState state{.writes = *writes, .loader = *loader};
  if (const std::string_view time = take_word(text); time != "-") state.time = time;
  while (!text.empty()) {
    const std::optional<uint64_t> member = resp::parse_u64(take_word(text));
    if (!member || text.empty()) return std::nullopt;
    state.dumps[*member] = take_word(text);
  }
  return state;
}

// ---- choosing the loader ----

DumpBootstrap::DumpBootstrap(Node& node, Options options)
    : node_(node),
      options_(std::move(options)),
      thread_(named_thread("ram-restore", [this] { run(); })) {}

DumpBootstrap::~DumpBootstrap() {
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
  }
  ended_.notify_all();
  thread_.join();
}

bool DumpBootstrap::pause(std::chrono::milliseconds time) {
  std::unique_lock lock(mutex_);
  return !ended_.wait_for(lock, time, [this] { return ending_; });
}

void DumpBootstrap::say(Severity severity, const std::string& line) {
  const auto now = std::chrono::steady_clock::now();
  if (line == said_ && now - said_at_ < kSayEvery) return;
  said_ = line;
  said_at_ = now;
  options_.log(severity, line);
}

void DumpBootstrap::run() {
  while (pause(kLookEvery)) {
    if (node_.wait_until_ok(1s).ok() && node_.fence().ok() && step() == Step::kOver) return;
  }
}

DumpBootstrap::Step DumpBootstrap::step() {
  const Result<NodeStatus> status = node_.status();
  const Result<std::vector<Member>> members = node_.members();
  if (!status.ok() || !members.ok()) return Step::kAgain;
  self_ = status->id;

  std::string text;
  uint64_t revision = 0;
  uint64_t latest = 0;
  bool is_new = false;
  {
    const Moment now = node_.moment();
    latest = now.revision();
    is_new = is_new_cluster(now);
    if (const std::optional<Found> found = now.get(kBootstrapTable, kBootstrapKey)) {
      text = found->value;
      revision = found->revision;
    } else if (!is_new) {
      say(Severity::kInfo,
          takes_part_ ? "the cluster was bootstrapped from a dump; the log of the node that loaded "
                        "it says which"
                      : "the cluster already exists, so " + options_.file.path + " is not loaded");
      if (!takes_part_) options_.on_unused();
      return Step::kOver;
    }
  }
  if (!std::exchange(takes_part_, true) && options_.file.time.empty()) check_file();
  if (text.empty()) return say_dump({.writes = latest}, 0);
  std::optional<BootstrapState> state = decode_bootstrap_state(text);
  if (!state) {
    say(Severity::kError,
        "waiting for another version of ram, which is bootstrapping the cluster from a dump");
    return Step::kAgain;
  }
  (void)follow_floor();
  // Unless a loader has verified that it was the only writer, the other writes are a client's.
  const bool may_be_loading =
      state->loader != 0 && (state->writes == 0 || state->writes == revision);
  if (!is_new && !may_be_loading) return after(leave_as_it_is(revision));
  if (state->loader != 0) return take_over(std::move(*state), revision, *members);
  state->writes = latest;
  if (!state->dumps.contains(self_)) return say_dump(std::move(*state), revision);
  return choose(std::move(*state), revision, *members);
}

void DumpBootstrap::check_file() {
  Result<BootstrapFile> file = check_bootstrap_file(options_.file.path);
  if (file.ok()) {
    options_.file = std::move(*file);
  } else {
    say(Severity::kError,
        "--bootstrap-from: " + options_.file.path + ": " + file.status().message());
  }
}

DumpBootstrap::Step DumpBootstrap::say_dump(BootstrapState state, uint64_t revision) {
  if (options_.file.time.empty()) {
    say(Severity::kError, options_.file.path +
                              " cannot be loaded, and the cluster does not exist yet; fix the "
                              "error above and restart this node");
    return Step::kAgain;
  }
  state.dumps[self_] = options_.file.time;
  return after(write(std::move(state), revision, revision));
}

DumpBootstrap::Step DumpBootstrap::choose(BootstrapState state, uint64_t revision,
                                          const std::vector<Member>& members) {
  std::pair<std::string, uint64_t> latest;
  std::string missing;
  for (const Member& member : members) {
    if (member.state == MemberState::kJoining) continue;
    const auto dump = state.dumps.find(member.id);
    if (dump == state.dumps.end()) {
      missing += (missing.empty() ? "" : ", ") + member.name;
    } else {
      latest = std::max(latest, std::pair(dump->second, member.id));
    }
  }
  if (!missing.empty()) {
    const auto now = std::chrono::steady_clock::now();
    if (waits_since_ == decltype(waits_since_)()) waits_since_ = now;
    if (now - waits_since_ >= kNoHurry) {
      say(Severity::kWarning,
          "bootstrapping from " + options_.file.path +
              " is waiting for nodes that have no dump: " + missing +
              "; start each of them with --bootstrap-from, and check that the file exists");
    }
    return Step::kAgain;
  }
  if (latest.second != self_) return Step::kAgain;
  state.loader = self_;
  state.time = options_.file.time;
  const Committed done = write(std::move(state), revision, revision);
  return done == Committed::kDone ? load(revision) : after(done);
}

DumpBootstrap::Step DumpBootstrap::take_over(BootstrapState state, uint64_t revision,
                                             const std::vector<Member>& members) {
  const auto loads = std::ranges::find(members, state.loader, &Member::id);
  const bool is_there = loads != members.end() && loads->state != MemberState::kSilent;
  if (is_there && state.loader != self_) return Step::kAgain;
  if (options_.file.time < state.time && state.loader == self_) {
    // The other members do not take over while this one runs.
    options_.give_up("this node had not finished loading " + describe_dump(state.time) +
                     ", and the file is now unreadable or older; put that dump back, or empty the "
                     "data directories of all nodes");
    return Step::kOver;
  }
  if (options_.file.time < state.time) {
    say(Severity::kWarning, "the node that was loading " + describe_dump(state.time) +
                                " is unreachable, and this node's dump is older; restart that "
                                "node, or start one with the same dump");
    return Step::kAgain;
  }
  state.loader = self_;
  state.time = options_.file.time;
  state.writes = 0;
  Batch edits;
  edits.clear_all();
  edits.clear(access::kUsersTable);
  edits.put(kBootstrapTable, kBootstrapKey, encode(state));
  BatchResult result;
  const Committed done = commit(edits, revision, &result);
  return done == Committed::kDone ? load(result.revision) : after(done);
}

DumpBootstrap::Committed DumpBootstrap::write(BootstrapState state, uint64_t revision,
                                              uint64_t& written) {
  ++state.writes;
  Batch edits;
  edits.put(kBootstrapTable, kBootstrapKey, encode(state));
  BatchResult result;
  const Committed done = commit(edits, revision, &result);
  if (done != Committed::kDone) return done;
  written = result.revision;
  // The next step tells a client's write from a leader's revision floor.
  return written == state.writes ? done : Committed::kChanged;
}

DumpBootstrap::Committed DumpBootstrap::leave_as_it_is(uint64_t revision) {
  say(Severity::kWarning, "a client wrote to this cluster before it was bootstrapped from " +
                              options_.file.path +
                              ", so the dump is not loaded; use ram load, or stop all nodes and "
                              "start them again without data");
  options_.on_unused();
  Batch away;
  away.erase(kBootstrapTable, kBootstrapKey);
  return commit(away, revision) == Committed::kFailed ? Committed::kFailed : Committed::kChanged;
}

// ---- loading ----

DumpBootstrap::Step DumpBootstrap::load(uint64_t revision) {
  say(Severity::kInfo,
      "bootstrapping from " + options_.file.path + ", " + describe_dump(options_.file.time));
  if (const Committed raised = raise_revision(revision); raised != Committed::kDone) {
    return after(raised);
  }
  BootstrapSink sink(node_, revision,
                     [this](const Batch& edits) { return commit_until_known(edits); });
  const Result<FedFile> fed = feed_bootstrap_file(
      options_.file, sink, [this](const std::string& line) { say(Severity::kWarning, line); });
  const Committed set = fed.ok() ? restore_settings(fed->settings, revision) : Committed::kDone;
  if (set != Committed::kDone) return after(set);
  await_eviction([this]() -> int64_t {
    const Result<NodeStatus> status = node_.status();
    if (!status.ok() || status->memory_bytes <= status->memory_bytes_max) return 0;
    return static_cast<int64_t>(status->memory_bytes - status->memory_bytes_max);
  });
  const uint64_t keys = count_keys(node_);
  const KeyLosses losses = fed.ok() ? losses_of(node_, *fed, keys) : KeyLosses();
  const Status loaded = fed.ok() ? sink.finish() : fed.status();
  if (loaded.code() == Code::kUnavailable) return Step::kAgain;
  if (!loaded.ok()) {
    options_.give_up(loaded.message());
    return Step::kOver;
  }
  options_.log(losses.evicted > 0 ? Severity::kWarning : Severity::kInfo,
               "bootstrapped from " + options_.file.path + ": " + std::to_string(keys) + " keys" +
                   losses.text());
  return Step::kOver;
}

DumpBootstrap::Committed DumpBootstrap::raise_revision(uint64_t revision) {
  const Revision floor = options_.file.survey.revision_floor();
  Batch ask;
  ask.put(kBootstrapTable, kFloorKey, std::to_string(floor.value));
  if (const Committed asked = commit(ask, revision); asked != Committed::kDone) return asked;
  const auto began = std::chrono::steady_clock::now();
  while (follow_floor()) {
    if (!pause(kLookEvery)) return Committed::kFailed;
    if (std::chrono::steady_clock::now() - began < kNoHurry) continue;
    say(Severity::kWarning, "bootstrapping from " + options_.file.path +
                                " is waiting for a leader to raise the revision; start all nodes "
                                "with --bootstrap-from");
  }
  const std::string warning = warning_of_falling_tokens(floor, WallMs(wall_ms()));
  if (options_.relies_on_clock && !warning.empty()) options_.log(Severity::kWarning, warning);
  Batch away;
  away.erase(kBootstrapTable, kFloorKey);
  return commit(away, revision);
}

bool DumpBootstrap::follow_floor() {
  ShardRequest request;
  {
    const Moment now = node_.moment();
    const std::optional<Found> asked = now.get(kBootstrapTable, kFloorKey);
    const uint64_t floor = asked ? resp::parse_u64(asked->value).value_or(0) : 0;
    if (!asked || now.revision() > floor) return false;
    request.change.revision_floor = Revision(floor);
  }
  const auto report = await_answer<Result<ShardReport>>(
      [this](const auto& done) { ask_shard_report(node_, done); });
  if (!report.ok() || report->listened == Duration()) return true;
  request.cluster = report->cluster;
  (void)await_answer<Status>([&](const auto& done) { send_shard_request(node_, request, done); });
  return true;
}

DumpBootstrap::Committed DumpBootstrap::restore_settings(const Definitions& settings,
                                                         uint64_t revision) {
  Batch edits;
  bool has_any = false;
  for (const auto& [name, text] : settings) {
    if (resp::add_cluster_setting(name.name, text, edits)) {
      has_any = true;
    } else {
      say(Severity::kWarning, options_.file.path + " has a " + printable(name.text()) +
                                  " that this version does not know, so it is left out");
    }
  }
  return has_any ? commit(edits, revision) : Committed::kDone;
}

DumpBootstrap::Committed DumpBootstrap::commit(const Batch& edits, uint64_t revision,
                                               BatchResult* result) {
  Batch batch = edits;
  revision == 0 ? batch.if_absent(kBootstrapTable, kBootstrapKey)
                : batch.if_revision(kBootstrapTable, kBootstrapKey, revision);
  const Result<BatchResult> done = commit_until_known(batch);
  if (!done.ok()) {
    if (done.status().code() != Code::kUnavailable) options_.give_up(done.status().message());
    return Committed::kFailed;
  }
  if (result != nullptr) *result = *done;
  return done->outcome == Outcome::kApplied ? Committed::kDone : Committed::kChanged;
}

Result<BatchResult> DumpBootstrap::commit_until_known(const Batch& edits) {
  do {
    Batch batch = edits;
    if (const Result<NodeStatus> status = node_.status();
        status.ok() && is_within_restore_margin(*status)) {
      batch.allow_oom();
    }
    Result<BatchResult> done = node_.commit(std::move(batch));
    if (done.ok() || done.status().code() == Code::kInvalid) return done;
    if (done.status().code() == Code::kOutOfMemory) {
      return Status::out_of_memory(
          "the data does not fit into the memory limit; start all nodes with a larger "
          "--max-memory");
    }
    // If it has applied, its conditions no longer hold, so sending it again does no harm.
    say(Severity::kWarning, "bootstrapping from a dump: " + done.status().message());
  } while (pause(kLookEvery));
  return Status::unavailable("this node is stopping");
}

}  // namespace ram::cli
