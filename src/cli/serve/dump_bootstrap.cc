#include "cli/serve/dump_bootstrap.h"

#include <algorithm>
#include <utility>

#include "access/users.h"
#include "base/named_thread.h"
#include "base/table_name.h"
#include "cli/serve/bootstrap_sink.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/bootstrap.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;
using resp::kBootstrapKey;
using resp::kBootstrapTable;

constexpr auto kSayEvery = 10s;
constexpr auto kLookEvery = 50ms;
// Nodes that are started together need some time to say what they have.
constexpr auto kNoHurry = 3s;

// The part of `text` up to the next blank, which it loses.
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

// The dump of a full cluster must fit again. That cluster may have been a little over its limit,
// and a collection's size depends on the order of its writes, which a dump does not keep.
bool is_within_restore_margin(const NodeStatus& status) {
  const uint64_t limit = status.memory_bytes_max;
  return status.memory_bytes <= limit + limit / 16 + kLoadOverheadBytes;
}

}  // namespace

// ---- what stands at the key ----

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

// ---- who loads ----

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
  {
    const Moment now = node_.moment();
    if (const std::optional<Found> found = now.get(kBootstrapTable, kBootstrapKey)) {
      text = found->value;
      revision = found->revision;
    } else if (now.revision() != 0) {
      say(Severity::kInfo,
          takes_part_ ? "the cluster was bootstrapped from a dump; the log of the node that loaded "
                        "it says which"
                      : "the cluster already exists, so " + options_.file.path + " is not loaded");
      if (!takes_part_) options_.on_unused();
      return Step::kOver;
    }
  }
  if (!std::exchange(takes_part_, true) && options_.file.time.empty()) check_file();
  if (status->level == 0) {
    options_.give_up(
        "a cluster cannot bootstrap from a dump with --hold-level; start all nodes without that "
        "flag");
    return Step::kOver;
  }
  if (text.empty()) return say_dump({}, 0);
  std::optional<BootstrapState> state = decode_bootstrap_state(text);
  if (!state) {
    say(Severity::kError,
        "waiting for another version of ram, which is bootstrapping the cluster from a dump");
    return Step::kAgain;
  }
  if (state->loader != 0) return take_over(std::move(*state), revision, *members);
  if (!state->dumps.contains(self_)) return say_dump(std::move(*state), revision);
  return choose(std::move(*state), revision, *members);
}

void DumpBootstrap::check_file() {
  Result<BootstrapFile> file = check_bootstrap_file(options_.file.path);
  if (file.ok()) {
    options_.file = std::move(*file);
  } else {
    say(Severity::kError, "--found-from: " + options_.file.path + ": " + file.status().message());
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
          "bootstrapping from " + options_.file.path + " is waiting for nodes that have no dump: " +
              missing + "; start each of them with --found-from, and check that the file exists");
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
  // It was not known yet that nobody else had written: then nothing is to be cleared.
  if (state.writes != 0 && revision != state.writes) return after(leave_as_it_is(revision));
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
  return written == state.writes ? done : leave_as_it_is(written);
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
  BootstrapSink sink(node_, revision,
                     [this](const Batch& edits) { return commit_until_known(edits); });
  Status loaded = feed_bootstrap_file(
      options_.file, sink, [this](const std::string& line) { say(Severity::kWarning, line); });
  const uint64_t keys = count_keys(node_);
  if (loaded.ok()) loaded = sink.finish();
  if (loaded.code() == Code::kUnavailable) return Step::kAgain;
  if (!loaded.ok()) {
    options_.give_up(loaded.message());
    return Step::kOver;
  }
  options_.log(Severity::kInfo,
               "bootstrapped from " + options_.file.path + ": " + std::to_string(keys) + " keys");
  return Step::kOver;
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
