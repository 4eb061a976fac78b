#include "http/overview.h"

#include <algorithm>
#include <chrono>
#include <variant>

#include "base/json_writer.h"
#include "base/text.h"
#include "resp/admin/health.h"
#include "resp/registry/access_request.h"

namespace ram::http {
namespace {

void write_value(const resp::Value& value, JsonWriter& json) {
  std::visit([&json](const auto& held) { json.value(held); }, value);
}

double microseconds_of(Duration time) {
  return std::chrono::duration<double, std::micro>(time).count();
}

void write_command(const StatusSnapshot::Counted& counted, JsonWriter& json) {
  const resp::CommandCounts& counts = counted.counts;
  json.object([&] {
    json.key("name").value(counted.command->name);
    json.key("failed").value(counts.failed);
    json.key("rejected").value(counts.rejected);
    json.key("redirected").value(counts.redirected);
    // Where each bucket ends, in microseconds, and how many calls are in it.
    json.key("latencies").array([&] {
      counts.latencies.for_each([&](Duration limit, uint64_t count) {
        json.array([&] { json.value(microseconds_of(limit)).value(count); });
      });
    });
  });
}

void write_shard(const OtherShard& shard, bool is_own, std::string_view leader, JsonWriter& json) {
  json.object([&] {
    json.key("name").value(shard.name).key("own").value(uint64_t{is_own});
    json.key("first").value(shard.first_slot).key("last").value(shard.end_slot - 1);
    json.key("leader").value(leader);
    json.key("health").value(shard.health ? health_name(*shard.health) : "");
    json.key("health_reason").value(shard.health_reason);
    json.key("silent").value(uint64_t{shard.silent}).key("differs").value(uint64_t{shard.differs});
    json.key("nodes").array([&] {
      for (const OtherShard::Node& node : shard.nodes) {
        json.object([&] {
          json.key("name").value(node.name).key("client").value(node.client);
          json.key("http").value(node.http).key("version").value(node.version);
          json.key("state").value(member_state_name(node.state));
          json.key("leader").value(uint64_t{node.leader});
        });
      }
    });
  });
}

// The client address of the leader among `nodes`.
std::string leader_among(const auto& nodes) {
  const auto leader = std::ranges::find_if(nodes, [](const auto& node) { return node.leader; });
  return leader == nodes.end() ? "" : leader->client;
}

// The nodes and the health of the own shard are in `members` and `status`.
void write_shards(const StatusSnapshot& snapshot, JsonWriter& json) {
  const std::vector<OtherShard>& others = snapshot.node.other_shards;
  // A shard that has lost its data has no map, and knows only the shards that contact it.
  if (!snapshot.shard.table().self) {
    for (const OtherShard& shard : others)
      write_shard(shard, false, leader_among(shard.nodes), json);
  }
  for (const resp::ShardView::Listed& listed : snapshot.shard.list()) {
    const bool is_own = listed.row == nullptr;
    const auto known = std::ranges::find(others, listed.name, &OtherShard::name);
    OtherShard shard = known != others.end() ? *known : OtherShard();
    shard.name = listed.name;
    shard.first_slot = listed.slots.first;
    shard.end_slot = listed.slots.end;
    write_shard(shard, is_own,
                is_own ? leader_among(snapshot.members) : resp::redirect_target(*listed.row), json);
  }
}

void write_reason(const HealthReason& reason, JsonWriter& json) {
  json.object([&] {
    json.key("code").value(health_code_name(reason.code));
    json.key("severity").value(resp::severity_name(reason.code));
    json.key("text").value(reason.text);
  });
}

void write_slow(const resp::SlowLog::Entry& entry, SlowLogAccess access, JsonWriter& json) {
  const std::vector<std::string>& words = entry.words;
  const bool has_subcommand = words.size() > 1 && resp::catalogue().find(words[0] + "|" + words[1]);
  const size_t name_words = has_subcommand ? 2 : 1;
  std::string line;
  for (size_t i = 0; i < (access == SlowLogAccess::kKeys ? words.size() : name_words); ++i) {
    line.append(i == 0 ? "" : " ").append(printable(words[i]));
  }
  json.object([&] {
    json.key("id").value(entry.id).key("at_ms").value(entry.at * 1000);
    json.key("microseconds").value(entry.microseconds);
    json.key("command").value(line).key("client").value(entry.address);
  });
}

}  // namespace

std::string overview_json(const StatusSnapshot& snapshot, const std::vector<PastEvent>& events,
                          SlowLogAccess access) {
  JsonWriter json;
  json.object([&] {
    json.key("at_ms").value(static_cast<int64_t>(snapshot.wall));
    json.key("status").object([&] {
      for (const auto& [metric, value] : snapshot.metrics) {
        if (!metric->name.empty()) {
          write_value(value, json.key(metric->name));
        } else if (std::ranges::count(resp::all_metrics(), metric->redis, &resp::Metric::name) ==
                   0) {
          write_value(value, json.key(metric->redis));
        }
      }
      json.key("keys").value(snapshot.keys);
      json.key("tables").value(snapshot.tables);
    });
    json.key("reasons").array([&] {
      for (const HealthReason& reason : snapshot.node.reasons) write_reason(reason, json);
    });
    if (access != SlowLogAccess::kNone) {
      json.key("slow").array([&] {
        for (const resp::SlowLog::Entry& entry : snapshot.slowest) write_slow(entry, access, json);
      });
    }
    json.key("members").array([&] {
      for (const Member& member : snapshot.members) {
        json.object([&] {
          for (const resp::MemberField& field : resp::member_fields()) {
            write_value(field.get(member), json.key(field.name));
          }
          json.key("copy_for").value(member.copy_for);
        });
      }
    });
    json.key("shards").array([&] { write_shards(snapshot, json); });
    json.key("tables").array([&] {
      for (const TableInfo& table : snapshot.largest_tables) {
        json.object([&] {
          json.key("name").value(table.name);
          json.key("keys").value(table.size).key("expires").value(table.ending);
          json.key("bytes").value(table.bytes);
        });
      }
    });
    json.key("commands").array([&] {
      for (const StatusSnapshot::Counted& counted : snapshot.commands) write_command(counted, json);
    });
    // For each second: its time, commands, failures, p50 and p99.
    json.key("pulse").array([&] {
      for (const resp::RateSample& rate : snapshot.rates) {
        json.array([&] {
          json.value(static_cast<int64_t>(rate.at))
              .value(rate.calls_per_second)
              .value(rate.failed_per_second);
          json.value(microseconds_of(rate.p50)).value(microseconds_of(rate.p99));
        });
      }
    });
    json.key("events").array([&] {
      for (const PastEvent& past : events) {
        json.object([&] {
          json.key("at_ms").value(static_cast<int64_t>(past.at));
          json.key("kind").value(event_name(past.event.kind));
          json.key("member").value(past.event.member);
        });
      }
    });
  });
  return json.take();
}

}  // namespace ram::http
