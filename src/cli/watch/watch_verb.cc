// `ram watch`: prints the changes of a key or prefix. Each shard is followed by a thread of its
// own.

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <iterator>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/json_writer.h"
#include "base/text.h"
#include "cli/client/client_address.h"
#include "cli/client/shard_client.h"
#include "cli/common/verb.h"
#include "cli/watch/shard_watch.h"
#include "cli/watch/watch_nodes.h"

namespace ram::cli {
namespace {
namespace watch_verb {

struct Flags {
  std::string table = "0";
  std::string key;
  std::string address;
  bool prefix = false;
  bool json = false;
  CredentialFlags credentials;
};

constexpr std::chrono::seconds kFirstTimeout{5};
// The items of a change. The last may be absent.
constexpr std::string_view kFields[] = {"position", "cause", "table", "key", "value"};

// JSON has only text, so other bytes go in hex, under another name.
void add_field(JsonWriter& json, std::string_view name, std::string_view bytes) {
  if (utf8_prefix(bytes) == bytes.size()) {
    json.key(name).value(bytes);
    return;
  }
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string hex;
  for (const char letter : bytes) {
    const auto byte = static_cast<unsigned char>(letter);
    hex += {kDigits[byte / 16], kDigits[byte % 16]};
  }
  json.key(std::string(name) + "_hex").value(hex);
}

// Doubles each backslash, so that no text looks like an escaped byte.
std::string escaped(std::string_view bytes) {
  std::string doubled;
  for (const char letter : bytes) doubled.append(letter == '\\' ? 2 : 1, letter);
  return printable(doubled);
}

std::string line_of(const RespValue& change, bool is_json) {
  const size_t fields = std::min(change.items.size(), std::size(kFields));
  if (is_json) {
    JsonWriter json;
    json.object([&] {
      for (size_t i = 0; i < fields; ++i) add_field(json, kFields[i], change.items[i].text);
    });
    return json.take() + "\n";
  }
  std::string line;
  for (size_t i = 0; i < fields; ++i) {
    if (kFields[i] == "position" || kFields[i] == "table") continue;
    line.append(line.empty() ? "" : "\t").append(escaped(change.items[i].text));
  }
  return line + "\n";
}

// What the threads share. Thread-safe.
class Output {
 public:
  explicit Output(size_t shards) : starting_(shards) {}

  void on_started() {
    const std::lock_guard lock(mutex_);
    if (--starting_ == 0) note("watch", "watching; Ctrl-C stops");
  }
  void print(std::string_view lines) {
    const std::lock_guard lock(mutex_);
    if (exit_code_) return;
    const bool is_written = std::fwrite(lines.data(), 1, lines.size(), stdout) == lines.size();
    if (is_written && std::fflush(stdout) == 0) return;
    const int error = errno;
    exit_code_ =
        error == EPIPE
            ? kDone
            : fail(kFailed, "watch",
                   std::string("standard output cannot be written: ") + std::strerror(error));
  }
  void on_failed(const Status& why) {
    const std::lock_guard lock(mutex_);
    if (!exit_code_) exit_code_ = fail(kFailed, "watch", why.message());
  }
  // Empty while the watch continues.
  std::optional<int> exit_code() const {
    const std::lock_guard lock(mutex_);
    return exit_code_;
  }

 private:
  mutable std::mutex mutex_;
  size_t starting_;
  std::optional<int> exit_code_;
};

void follow_shard(ShardWatch watch, bool is_json, Output& output) {
  while (!output.exit_code()) {
    const bool had_started = watch.has_started();
    const Result<std::vector<RespValue>> changes = watch.next();
    if (!changes.ok()) return output.on_failed(changes.status());
    if (!had_started && watch.has_started()) output.on_started();
    std::string lines;
    for (const RespValue& change : *changes) lines += line_of(change, is_json);
    output.print(lines);
  }
}

// The shards that can have a key of `target`.
Result<std::vector<WatchedShard>> find_shards(const WatchTarget& target) {
  Result<RespClient> node = RespClient::connect(target.typed, kFirstTimeout, target.credentials);
  if (!node.ok()) return node.status();
  Result<std::vector<WatchedShard>> shards = list_watched_shards(*node);
  if (reason_of(shards.status()) == Reason::kNoPermission) {
    return reworded(shards.status(), shards.status().message() +
                                         "; to find the other nodes, the user needs +ram.members "
                                         "+cluster|nodes");
  }
  if (!shards.ok()) return shards;
  std::erase_if(*shards, [&target](const WatchedShard& shard) {
    return !target.is_prefix && !shard.slots.contains(slot_of(target.key));
  });
  size_t slots = 0;
  for (const WatchedShard& shard : *shards) slots += shard.slots.size();
  if (target.is_prefix ? slots == kSlotCount : shards->size() == 1) return shards;
  return Status::unavailable(target.typed +
                             " does not know a shard for each slot to watch; see ram shard status");
}

int run_watch(const Flags& flags) {
  if (Status valid = check_client_address(flags.address); !valid.ok()) return fail("watch", valid);
  const Result<Credentials> credentials = flags.credentials.read();
  if (!credentials.ok()) return fail("watch", credentials.status());
  const WatchTarget target{.table = flags.table,
                           .key = flags.key,
                           .is_prefix = flags.prefix,
                           .typed = flags.address,
                           .credentials = *credentials};
  const Result<std::vector<WatchedShard>> shards = find_shards(target);
  if (!shards.ok()) return fail("watch", shards.status());

  (void)std::signal(SIGPIPE, SIG_IGN);  // a closed pipe is an error of the write then
  Output output(shards->size());
  ask_in_parallel(shards->size(), [&](size_t i) {
    follow_shard(ShardWatch(target, (*shards)[i]), flags.json, output);
  });
  return output.exit_code().value_or(kFailed);
}

}  // namespace watch_verb
}  // namespace

Verb add_watch(CLI::App& ram) {
  CLI::App* app = ram.add_subcommand("watch", "Print the changes of a key or prefix as they come");
  auto flags = std::make_shared<watch_verb::Flags>();  // shared: with the function that reads it
  app->add_option("key", flags->key, "The key to watch")->type_name("KEY")->required();
  add_address(*app, flags->address, "Client address (--listen) of any node");
  app->add_option("--table", flags->table, "The table that has the key")
      ->type_name("NAME")
      ->capture_default_str();
  app->add_flag("--prefix", flags->prefix, "Watch all keys that begin with KEY, in every shard");
  app->add_flag("--json", flags->json,
                "Print each change as a JSON object: position, cause,\n"
                "table, key, and any value (if not UTF-8: key_hex, value_hex)");
  add_credentials(*app, flags->credentials);
  app->footer(
      "Each line has the cause, the key and any value, separated by tabs. Unprintable bytes "
      "become\n"
      "\\xNN, and backslashes are doubled. If its node fails, the watch continues at another, and "
      "no\n"
      "change is lost or repeated. Its user needs +ram.changes +ram.members +cluster|nodes, and\n"
      "+select for --table.\n\n"
      "Examples:\n"
      "  ram watch color\n"
      "  ram watch sky --table colors\n"
      "  ram watch config: 10.0.0.1:6379 --prefix --json\n\n"
      "It exits with 1 if changes were missed: no node has its position (--watch-history), or a\n"
      "shard was split.");
  return {app, [flags] { return watch_verb::run_watch(*flags); }};
}

}  // namespace ram::cli
