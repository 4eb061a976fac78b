// LATENCY.
#include <chrono>
#include <string>
#include <vector>

#include "resp/protocol/words.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "resp/session/every_front.h"
#include "resp/session/front.h"
#include "resp/stats/command_stats.h"

namespace ram::resp {
namespace {
namespace latency_family {

// ---- HISTOGRAM ----

void write(const Command& command, const Latencies& latencies, Reply& reply) {
  size_t limits = 0;
  latencies.for_each([&limits](Duration, uint64_t) { ++limits; });
  reply.bulk(command.name);
  reply.map(2);
  reply.field("calls", latencies.count());
  reply.bulk("histogram_usec");
  reply.map(limits);
  uint64_t sum = 0;
  latencies.for_each([&](Duration limit, uint64_t count) {
    sum += count;
    reply.integer(int64_t{std::chrono::ceil<std::chrono::microseconds>(limit).count()});
    reply.integer(sum);
  });
}

void write_histograms(const CommandStats& stats, const std::vector<std::string>& names,
                      Reply& reply) {
  std::vector<const Command*> wanted;
  const auto want = [&](const Command& command) {
    if (stats.of(command).latencies.count() > 0) wanted.push_back(&command);
  };
  if (names.empty()) {
    for (const Command& command : command_table()) want(command);
  }
  for (const std::string_view name : names) {
    const Command* const command = find_command(name);
    if (command == nullptr) continue;
    want(*command);
    if (command->is_container()) for_each_subcommand(*command, want);
  }
  reply.map(wanted.size());
  for (const Command* command : wanted) write(*command, stats.of(*command).latencies, reply);
}

void histogram(ControlCall& call, Reply& reply) {
  const std::vector<std::string> names(call.words.begin() + 2, call.words.end());
  ask_every_front(
      call, reply, [](Front& front) { return front.command_stats(); },
      [names](const std::vector<CommandStats>& fronts, Reply& to) {
        CommandStats sum = fronts.front();
        for (size_t i = 1; i < fronts.size(); ++i) sum += fronts[i];
        write_histograms(sum, names, to);
      });
}

// ---- events, of which there are none ----

void no_events(ControlCall&, Reply& reply) {
  reply.array(0);
}

void reset(ControlCall&, Reply& reply) {
  reply.integer(int64_t{0});
}

void graph(ControlCall& call, Reply& reply) {
  reply.error("ERR No samples available for event '" + one_word(call.words[2].substr(0, 64)) + "'");
}

void doctor(ControlCall&, Reply& reply) {
  reply.text(
      "This node watches no single events. How long commands take is in LATENCY HISTOGRAM, "
      "SLOWLOG GET and INFO latencystats; what writes and reads wait for is in RAM.STATUS.\n");
}

constexpr uint32_t kAlways = kAdmin | kLoading | kStale;

const Command kRows[] = {
    row("latency", "subcommand ...", -2, kContainer, "", "Command latencies on this node.", "", {},
        "0.2.0"),
    row("latency|doctor", "", 2, kAlways, "O(1)", "Says where to find latency data.", "text",
        doctor, "0.2.0"),
    row("latency|graph", "event", 3, kAlways, "O(1)",
        "Fails. Ram has no latency events such as forks or disk writes.", "error", graph, "0.2.0"),
    help_row("latency|help"),
    row("latency|histogram", "[command [command ...]]", -2, kAlways, "O(n), n: commands",
        "For each command, the number of calls and a cumulative histogram in microseconds. A call "
        "is timed from when its request was read until it was answered.",
        "map: by command, a map of `calls` and `histogram_usec`", histogram, "0.2.0"),
    row("latency|history", "event", 3, kAlways, "O(1)", "Ram records no latency events.",
        "empty array", no_events, "0.2.0"),
    row("latency|latest", "", 2, kAlways, "O(1)", "Ram records no latency events.", "empty array",
        no_events, "0.2.0"),
    row("latency|reset", "[event [event ...]]", -2, kAlways, "O(1)",
        "Ram records no latency events.", "integer: 0", reset, "0.2.0"),
};

}  // namespace latency_family
}  // namespace

std::span<const Command> latency_commands() {
  return latency_family::kRows;
}

}  // namespace ram::resp
