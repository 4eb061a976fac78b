#include "cli/admin/shard_attempts.h"

#include <algorithm>
#include <thread>

#include "base/text.h"
#include "cli/common/output.h"
#include "options/units.h"

namespace ram::cli {
namespace {

constexpr std::chrono::seconds kShardNoteInterval{3};
// A node listens soon after its start. A wrong address must not cost the whole timeout.
constexpr std::chrono::nanoseconds kShardStartPatience = std::chrono::seconds(10);

Result<ShardReport> ask_starting_node(const ShardClient& client, std::chrono::nanoseconds timeout) {
  const auto until = std::chrono::steady_clock::now() + std::min(timeout, kShardStartPatience);
  while (true) {
    Result<ShardReport> report = client.ask_node(client.typed());
    if (reason_of(report.status()) != Reason::kNobodyListens ||
        std::chrono::steady_clock::now() >= until) {
      return report;
    }
    std::this_thread::sleep_for(kShardPollInterval);  // tidy: sleep: polls a server
  }
}

}  // namespace

int drive_shard(const std::string& verb, const ShardClient& client,
                std::chrono::nanoseconds timeout,
                FunctionRef<Result<std::string>(const ShardReport&)> attempt) {
  const Result<ShardReport> first = ask_starting_node(client, timeout);
  if (!first.ok() && first.status().code() != Code::kJoining) {
    return fail(kFailed, verb, first.status().message());
  }
  ShardRow shard;  // its other members answer if the typed node dies
  if (first.ok() && first->cluster) shard = {.members = first->own.members};
  shard.members.push_back({.client = client.typed()});
  const auto began = std::chrono::steady_clock::now();
  auto noted_at = began;
  std::string noted;
  while (true) {
    const Result<ShardReport> report = client.ask_leader(shard);
    if (report.ok()) shard = report->own;
    const Result<std::string> done = report.ok() ? attempt(*report) : report.status();
    if (done.ok()) return finish(verb, *done);
    const std::string why = printable(done.status().message());
    if (done.status().code() == Code::kInvalid) return fail(kFailed, verb, why);
    const auto now = std::chrono::steady_clock::now();
    if (now - began >= timeout) {
      return fail(kFailed, verb, "timed out after " + typed_duration(timeout) + ": " + why);
    }
    if (why != noted && now - noted_at >= kShardNoteInterval) {
      note(verb, "waiting: " + why);
      noted = why;
      noted_at = now;
    }
    std::this_thread::sleep_for(kShardPollInterval);  // tidy: sleep: polls a server
  }
}

std::string shard_slots_line(const ShardSelf& self) {
  return "shard " + self.name + " serves slots " + slot_range_text(self.range) + "\n";
}

Status request_of_leader(const ShardClient& client, const ShardReport& report,
                         ShardRequest request) {
  request.cluster = report.cluster;
  request.change.expected = report.table.self_revision;
  const Status sent = client.send(report.own, request);
  return sent.ok() ? Status::unavailable("the request is under way") : sent;
}

void ShardNotes::add(const std::string& text) {
  if (printed_.insert(text).second) note(verb_, text);
}

}  // namespace ram::cli
