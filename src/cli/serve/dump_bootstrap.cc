#include "cli/serve/dump_bootstrap.h"

#include <algorithm>
#include <utility>

#include "access/password.h"
#include "access/users.h"
#include "base/ascii.h"
#include "base/limits.h"
#include "cli/backup/load_survey.h"
#include "cli/backup/load_users.h"
#include "resp/protocol/dump_format.h"
#include "resp/protocol/numbers.h"
#include "resp/registry/access_request.h"
#include "resp/registry/bootstrap.h"

namespace ram::cli {
namespace {

using namespace std::chrono_literals;
using resp::kBootstrapKey;
using resp::kBootstrapTable;

constexpr size_t kEditsAtOnce = 1'000;
constexpr size_t kBootstrapBatchBytes = size_t{1} << 20;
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

std::string_view add_user(resp::Words words, Batch& edits) {
  access::Rules rules;
  if (words.size() < 4 || !rules.change(words.subspan(3), resp::catalogue()).ok()) {
    return "has an unknown ACL rule";
  }
  const access::Account account{access::random_digits(16), std::move(rules)};
  edits.put(access::kUsersTable, words[2], account.text());
  return "";
}

// Empty: `words` are a command as dumps have them, and `edits` has it now.
std::string_view add(std::string_view table, resp::Words words, Batch& edits) {
  if (is_user(words)) return add_user(words, edits);
  const bool ends = words.size() == 5 && is_word(words[3], "PXAT");
  if (!is_word(words[0], "SET") || (words.size() != 3 && !ends)) return "does not belong in a dump";
  if (!resp::is_clients_table(table)) return "has an invalid table name";
  if (words[1].size() > kKeyBytesMax) return "has a key that is too long";
  if (!ends) {
    edits.put(table, words[1], words[2]);
    return "";
  }
  const std::optional<uint64_t> at = resp::parse_u64(words[4]);
  if (!at || *at == 0 || *at > INT64_MAX) return "has an invalid time after PXAT";
  const std::chrono::milliseconds since_1970(static_cast<int64_t>(*at));
  edits.put(table, words[1], words[2],
            std::chrono::sys_time<std::chrono::milliseconds>(since_1970));
  return "";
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

Result<std::string> check_bootstrap_dump(const std::string& path) {
  if (path == "-") return Status::invalid("it must be a file, because it is read twice");
  Result<CommandReader> commands = open_commands(path);
  if (!commands.ok()) return commands.status();
  const Result<Survey> found = survey(*commands);
  if (!found.ok()) return found.status();
  if (found->time.empty()) {
    return Status::invalid(
        "this is not a dump of ram; start the cluster without it, then use ram load");
  }
  if (!found->whole)
    return Status::invalid(
        "this dump is truncated; start the cluster without it, then use ram load --partial");

  Result<CommandReader> again = open_commands(path);
  if (!again.ok()) return again.status();
  CommandPlace place;
  while (again->next() == CommandReader::Next::kCommand) {
    const resp::Words words = place.step(again->words());
    if (is_word(words[0], "ECHO") || is_word(words[0], "SELECT")) continue;
    Batch edits;
    if (const std::string_view wrong = add(place.table(), words, edits); !wrong.empty()) {
      return Status::invalid("command " + std::to_string(place.number()) + " " +
                             std::string(wrong));
    }
  }
  return found->time;
}

// ---- who loads ----

DumpBootstrap::DumpBootstrap(Node& node, Options options)
    : node_(node), options_(std::move(options)), thread_([this] { run(); }) {}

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
                      : "the cluster already exists, so " + options_.path + " is not loaded");
      return Step::kOver;
    }
  }
  takes_part_ = true;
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

DumpBootstrap::Step DumpBootstrap::say_dump(BootstrapState state, uint64_t revision) {
  if (options_.time.empty()) {
    say(Severity::kError, options_.path +
                              " cannot be loaded, and the cluster does not exist yet; fix the "
                              "error above and restart this node");
    return Step::kAgain;
  }
  state.dumps[self_] = options_.time;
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
          "bootstrapping from " + options_.path + " is waiting for nodes that have no dump: " +
              missing + "; start each of them with --found-from, and check that the file exists");
    }
    return Step::kAgain;
  }
  if (latest.second != self_) return Step::kAgain;
  state.loader = self_;
  state.time = options_.time;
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
  if (options_.time < state.time) {
    say(Severity::kWarning, "the node that was loading the dump of " + state.time +
                                " is unreachable, and this node's dump is older; restart that "
                                "node, or start one with the same dump");
    return Step::kAgain;
  }
  state.loader = self_;
  state.time = options_.time;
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
  say(Severity::kWarning,
      "a client wrote to this cluster before it was bootstrapped from " + options_.path +
          ", so the dump is not loaded; use ram load, or stop all nodes and start them again");
  Batch away;
  away.erase(kBootstrapTable, kBootstrapKey);
  return commit(away, revision) == Committed::kFailed ? Committed::kFailed : Committed::kChanged;
}

// ---- loading ----

DumpBootstrap::Step DumpBootstrap::load(uint64_t revision) {
  say(Severity::kInfo, "bootstrapping from " + options_.path + ", the dump of " + options_.time);
  Result<CommandReader> commands = open_commands(options_.path);
  if (!commands.ok()) {
    options_.give_up(commands.status().message());
    return Step::kOver;
  }
  const auto changed = [this] {  // it was whole when this node started
    options_.give_up("the file changed since this node started, or cannot be read to its end");
    return Step::kOver;
  };
  CommandPlace place;
  Batch edits;
  size_t bytes = 0;
  uint64_t keys = 0;
  bool whole = false;
  bool more = true;
  while (more) {
    more = commands->next() == CommandReader::Next::kCommand;
    if (more) {
      const resp::Words words = place.step(commands->words());
      whole = words.size() == 2 && resp::parse_dump_tail(words[1]) == keys;
      if (is_word(words[0], "ECHO") && words.back() == resp::kDumpWithoutUsers) {
        say(Severity::kWarning, options_.path +
                                    " was dumped without the cluster's users, so 'default' has all "
                                    "rights; create the users again with ACL SETUSER");
      }
      if (is_doubtful_nopass(commands->words())) {
        say(Severity::kWarning,
            "version 0.2.0 wrote " + options_.path +
                ", which does not show whether 'default' needed a password; it needs none on a "
                "node without --password-file, so give that flag to all nodes if it did");
      }
      if (is_word(words[0], "ECHO") || is_word(words[0], "SELECT")) continue;
      if (!add(place.table(), words, edits).empty()) return changed();
      bytes += words[1].size() + words[2].size();
      keys += is_user(words) ? 0 : 1;
      if (edits.edits() < kEditsAtOnce && bytes < kBootstrapBatchBytes) continue;
    } else if (whole) {
      edits.erase(kBootstrapTable, kBootstrapKey);
    } else {
      return changed();
    }
    const Committed done = commit(std::exchange(edits, Batch()), revision);
    if (done == Committed::kFailed) return Step::kOver;
    if (done == Committed::kChanged) return Step::kAgain;
    bytes = 0;
  }
  options_.log(Severity::kInfo,
               "bootstrapped from " + options_.path + ": " + std::to_string(keys) + " keys");
  return Step::kOver;
}

DumpBootstrap::Committed DumpBootstrap::commit(const Batch& edits, uint64_t revision,
                                               BatchResult* result) {
  do {
    Batch batch = edits;
    revision == 0 ? batch.if_absent(kBootstrapTable, kBootstrapKey)
                  : batch.if_revision(kBootstrapTable, kBootstrapKey, revision);
    // The dump of a full cluster must load under the same limit, beside the bootstrap's own key.
    if (const Result<NodeStatus> status = node_.status();
        status.ok() && status->memory_bytes <= status->memory_bytes_max) {
      batch.allow_oom();
    }
    Result<BatchResult> done = node_.commit(std::move(batch));
    if (done.ok()) {
      if (result != nullptr) *result = *done;
      return done->outcome == Outcome::kApplied ? Committed::kDone : Committed::kChanged;
    }
    const Code code = done.status().code();
    if (code == Code::kInvalid || code == Code::kOutOfMemory) {
      options_.give_up(code == Code::kInvalid ? done.status().message()
                                              : "the data does not fit into the memory limit; "
                                                "start all nodes with a larger --max-memory");
      return Committed::kFailed;
    }
    // Unknown: once more does no harm, as all of it says what is to be, not what is to be added.
    say(Severity::kWarning, "bootstrapping from a dump: " + done.status().message());
  } while (pause(kLookEvery));
  return Committed::kFailed;
}

}  // namespace ram::cli
