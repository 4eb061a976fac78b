// Keeps a cluster's data across a planned stop of all its nodes. A snapshot of the tables is saved
// to a file, and restored when the new cluster bootstraps, before any client uses it. The restore
// applies once, whichever node starts first, and also if all start at the same time.
//
// `ram dump` and `ram serve --bootstrap-from` do the same for clusters of `ram serve` nodes.

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "ram/ram.h"
#include "ram/view.h"

namespace {

using std::chrono::milliseconds;
using WallTime = std::chrono::sys_time<milliseconds>;

// This key marks that the cluster has restored the file.
constexpr const char* kTable = "keep";
constexpr const char* kTaken = "taken";

// Tables with longer names are ram's own.
constexpr size_t kNameBytesMax = 255;
constexpr size_t kTextBytesMax = size_t{16} << 20;

// The limits of one transaction.
constexpr size_t kKeysAtOnce = 1'000;
constexpr size_t kBytesAtOnce = size_t{1} << 20;

// ---- a file of length-prefixed strings ----

void write(std::ostream& file, std::string_view text) {
  file << text.size() << ':' << text;
}

bool read(std::istream& file, std::string& text) {
  size_t size = 0;
  if (!(file >> size) || file.get() != ':' || size > kTextBytesMax) return false;
  text.resize(size);
  return static_cast<bool>(file.read(text.data(), static_cast<std::streamsize>(size)));
}

// A saved key. `end` is its expiry time in Unix milliseconds, or empty if it has no TTL. A record
// with an empty `table` ends the file.
struct Kept {
  std::string table, key, value, end;
};

bool read(std::istream& file, Kept& kept) {
  return read(file, kept.table) && read(file, kept.key) && read(file, kept.value) &&
         read(file, kept.end);
}

// ---- before the stop ----

// Saves a snapshot to `path`. Stop all writers first, because later writes are not in the file. The
// file gets its name only once it is complete. Leave out tables with ephemeral keys (ram/owner.h):
// restored without an owner, they would stay for ever. This saves only strings, and fails if there
// is a collection.
ram::Status keep(ram::Node& node, const std::string& path) {
  if (ram::Status current = node.fence(); !current.ok()) return current;
  std::ofstream file(path + ".part", std::ios::binary | std::ios::trunc);
  const ram::Moment moment = node.moment();
  bool has_collection = false;
  moment.tables([&](std::string_view table) {
    if (table.size() > kNameBytesMax || table == kTable) return;
    uint64_t cursor = 0;
    do {
      cursor = moment.scan_all(table, cursor, 1'000, [&](std::string_view key, const ram::View& v) {
        has_collection |= v.kind() != ram::Kind::kString;
        if (has_collection) return;
        const std::optional<ram::Ending> end = moment.ending(table, key);
        write(file, table);
        write(file, key);
        write(file, v.string());
        write(file, end ? std::to_string(end->at.time_since_epoch().count()) : "");
      });
    } while (cursor != 0);
  });
  if (has_collection) return ram::Status::invalid("there are collections; use ram dump");
  for (int text = 0; text < 4; ++text) write(file, "");
  file.close();
  if (file && std::rename((path + ".part").c_str(), path.c_str()) == 0) return {};
  return ram::Status::unavailable("cannot write " + path);
}

// ---- after the restart ----

// Restores the file. Every node must call this with the same file before it uses the cluster, and
// retry if it fails. A cluster that has been restored needs no file.
ram::Status take(ram::Node& node, const std::string& path) {
  const ram::Result<bool> taken = node.table(kTable).contains(kTaken);
  if (!taken.ok()) return taken.status();
  if (*taken) return {};
  std::ifstream file(path, std::ios::binary);
  Kept kept;
  do {
    // Nodes that restore at the same time write the same data. Once the first has finished, clients
    // may change that data, so the condition stops the writes of the others.
    ram::Batch batch;
    batch.if_absent(kTable, kTaken);
    size_t bytes = 0;
    while (batch.edits() < kKeysAtOnce && bytes < kBytesAtOnce) {
      if (!read(file, kept)) return ram::Status::invalid(path + " is not there, or not whole");
      bytes += kept.key.size() + kept.value.size();
      if (kept.table.empty()) {
        batch.put(kTable, kTaken, path);
        break;
      }
      if (kept.end.empty()) {
        batch.put(kept.table, kept.key, kept.value);
      } else {
        const milliseconds since_1970(std::atoll(kept.end.c_str()));
        batch.put(kept.table, kept.key, kept.value, WallTime(since_1970));
      }
    }
    const ram::Result<ram::BatchResult> done = node.commit(std::move(batch));
    if (!done.ok()) return done.status();
    if (done->outcome == ram::Outcome::kConditionFailed) return {};
  } while (!kept.table.empty());
  return {};
}

// ---- the cluster ----

using Cluster = std::vector<std::unique_ptr<ram::Node>>;

// Starts three nodes. Returns fewer if one of them could not start.
Cluster found() {
  Cluster nodes;
  ram::NodeOptions options;
  options.cluster_listen = "127.0.0.1:0";
  options.log_from = ram::Severity::kError;  // each node would log that the others stop
  while (nodes.size() < 3) {
    auto node = ram::Node::start(options);
    if (!node.ok() || !(*node)->wait_until_ok(std::chrono::minutes(1)).ok()) break;
    options.join = {(*node)->address()};
    nodes.push_back(*std::move(node));
  }
  return nodes;
}

std::string next(std::string_view number) {
  return std::to_string(std::atoi(std::string(number).c_str()) + 1);
}

int fail(const ram::Status& status) {
  std::fprintf(stderr, "keep: %s\n", status.message().c_str());
  return 1;
}

}  // namespace

int main(int count, char** words) {
  const std::string path = count > 1 ? words[1] : "kept.tables";
  {
    const Cluster nodes = found();
    if (nodes.size() < 3) return 1;
    const auto visits = nodes[0]->table("visits").put("bob", "7");
    if (!visits.ok()) return fail(visits.status());
    const auto session =
        nodes[1]->table("sessions").put("bob", "token", ram::Ttl(std::chrono::hours(1)));
    if (!session.ok()) return fail(session.status());
    if (ram::Status kept = keep(*nodes[2], path); !kept.ok()) return fail(kept);
  }
  std::printf("all nodes have stopped\n");

  const Cluster nodes = found();
  if (nodes.size() < 3) return 1;
  std::vector<std::thread> threads;
  for (const auto& node : nodes) {
    threads.emplace_back([&node, &path] {
      if (ram::Status taken = take(*node, path); !taken.ok()) std::exit(fail(taken));
      const auto visits = node->table("visits").update("bob", "0", next);
      if (!visits.ok()) std::exit(fail(visits.status()));
    });
  }
  for (std::thread& thread : threads) thread.join();
  std::remove(path.c_str());

  const auto visits = nodes[0]->table("visits").get("bob");
  const auto left = nodes[0]->table("sessions").time_to_live("bob");
  if (!visits.ok()) return fail(visits.status());
  if (!left.ok()) return fail(left.status());
  std::printf("bob was here %s times\n", visits->value_or("no").c_str());
  return *visits == "10" && *left > std::chrono::minutes(50) && *left < std::chrono::hours(2) ? 0
                                                                                              : 1;
}
