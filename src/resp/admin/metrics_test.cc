#include "resp/admin/metrics.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <sstream>
#include <string>

#include "resp/admin/health.h"
#include "resp/admin/server_info.h"
#include "resp/testing/test_support.h"

namespace ram::resp {
namespace {

// Counts the fields of an aggregate: the largest number of initializers that it accepts.
struct Anything {
  template <class T>
  operator T() const;  // NOLINT: implicit on purpose
};
template <class T, class... Fields>
consteval size_t fields_of() {
  if constexpr (requires { T{Fields{}..., Anything{}}; }) {
    return fields_of<T, Fields..., Anything>();
  } else {
    return sizeof...(Fields);
  }
}

class MetricTable : public FrontTest {
 protected:
  std::string status() {
    ask("HELLO 3");
    return ask("RAM.STATUS");
  }
  static std::string in_status(std::string_view name) {
    std::string encoded = "\n";
    Reply(encoded, Version::k3).bulk(name);
    return encoded;
  }
};

TEST_F(MetricTable, AreAllThatANodeSaysOfItself) {
  const auto of_node = [](const Metric& metric) {
    // NodeStatus::disk has the row `disk`, and more for its parts.
    return !metric.name.empty() && !metric.name.starts_with("disk_") && metric.of_node;
  };
  EXPECT_EQ(std::ranges::count_if(all_metrics(), of_node), fields_of<NodeStatus>())
      << "a field of NodeStatus has no row, or two";
}

TEST_F(MetricTable, StandInEachViewOnce) {
  const std::string status = this->status();
  const std::string info = ask("INFO");
  std::set<std::string_view> names;
  std::set<std::string> info_names;
  for (const Metric& metric : all_metrics()) {
    const std::string field = info_name(metric);
    EXPECT_TRUE(info_names.insert(field).second) << field;
    EXPECT_NE(info.find("\n" + field + ":"), std::string::npos) << field;
    EXPECT_NE(metric.of_node == nullptr, metric.of_server == nullptr) << field;
    EXPECT_FALSE(metric.help.empty()) << field;
    EXPECT_EQ(metric.line.empty(), metric.words.empty()) << field;
    if (metric.name.empty()) continue;
    EXPECT_TRUE(names.insert(metric.name).second) << metric.name;
    EXPECT_NE(status.find(in_status(metric.name)), std::string::npos) << metric.name;
  }
  EXPECT_EQ(status.substr(0, status.find('\r')), "%" + std::to_string(names.size()));
}

// Prometheus exports only numeric values, and each needs its own name.
TEST_F(MetricTable, AreMetricsIfTheyAreNumbers) {
  std::set<std::string> names;
  for (const Metric& metric : all_metrics()) {
    const std::string name = metric_name(metric);
    const Value value = metric.get({*front_, front_->report(), fake_node().status});
    EXPECT_EQ(metric.measure == Measure::kText, std::holds_alternative<std::string>(value))
        << info_name(metric);
    if (name.empty()) continue;
    EXPECT_TRUE(names.insert(name).second) << name;
    EXPECT_EQ(name.ends_with("_total"), metric.measure == Measure::kCount) << name;
    EXPECT_EQ(name.find("_ms"), std::string::npos) << name;
    EXPECT_TRUE(metric.measure != Measure::kBytes || name.ends_with("_bytes")) << name;
    EXPECT_EQ(is_in_seconds(name), metric.name.ends_with("_ms") || metric.name.ends_with("_until"))
        << name;
  }
  EXPECT_TRUE(names.contains("ram_uptime_seconds"));
  EXPECT_TRUE(names.contains("ram_delayed_seconds_total"));
}

// Programs ask for them by name.
TEST_F(MetricTable, WhatWasToldOnceIsToldForEver) {
  const std::string status = this->status();
  std::istringstream fields(
      "name id cluster role state leader term commit stable applied revision members voters lease "
      "lease_ms complete_until reads_local reads_waited reads_asked reads_refused writes version "
      "uptime_ms lease_reason delayed_by delayed_ms ancestor age_ms reads memory_bytes "
      "memory_bytes_max leave_timeout_ms waiting_for level level_waits_for");
  for (std::string field; fields >> field;) {
    EXPECT_NE(status.find(in_status(field)), std::string::npos) << field;
  }
  EXPECT_NE(status.find("$16\r\n0000000000000abc\r\n"), std::string::npos);

  const std::string info = ask("INFO");
  std::istringstream lines(
      "redis_version ram_version redis_mode arch_bits multiplexing_api process_id run_id tcp_port "
      "uptime_in_seconds uptime_in_days connected_clients maxclients "
      "client_recent_max_input_buffer client_recent_max_output_buffer blocked_clients used_memory "
      "used_memory_human used_memory_rss used_memory_rss_human used_memory_peak "
      "used_memory_peak_human used_memory_dataset total_system_memory total_system_memory_human "
      "maxmemory maxmemory_human maxmemory_policy mem_fragmentation_ratio mem_clients_normal "
      "mem_fragmentation_bytes allocator_frag_ratio allocator_frag_bytes active_defrag_running "
      "active_defrag_hits "
      "mem_allocator loading rdb_changes_since_last_save rdb_bgsave_in_progress "
      "rdb_last_bgsave_status aof_enabled aof_rewrite_in_progress total_connections_received "
      "total_commands_processed instantaneous_ops_per_sec total_net_input_bytes "
      "total_net_output_bytes rejected_connections expired_keys evicted_keys evicted_clients "
      "total_error_replies role connected_slaves master_replid master_repl_offset used_cpu_sys "
      "used_cpu_user cluster_enabled ram_name ram_cluster ram_role ram_state ram_leader ram_term "
      "ram_commit ram_stable ram_applied ram_revision ram_members ram_voters ram_waiting_commands "
      "ram_unread_bytes ram_lease ram_lease_ms ram_lease_reason ram_reads_local ram_reads_waited "
      "ram_reads_asked ram_reads_refused ram_writes ram_delayed_by ram_delayed_ms "
      "ram_complete_until ram_waiting_for");
  for (std::string field; lines >> field;) {
    EXPECT_NE(info.find("\n" + field + ":"), std::string::npos) << field;
  }
}

TEST_F(MetricTable, HealthHasItsReasons) {
  NodeStatus& node = fake_node().status;
  const auto field = [this](const std::string& name) {
    const std::string info = ask("INFO ram");
    const size_t begin = info.find(':', info.find("\nram_" + name + ":")) + 1;
    return info.substr(begin, info.find('\r', begin) - begin);
  };
  const auto health = [&] { return field("health") + ": " + field("health_reason"); };
  node.state = NodeState::kOk;
  node.role = NodeRole::kFollower;
  node.voters = 3;
  EXPECT_EQ(health(), "ok: ");
  EXPECT_EQ(field("failures_survived"), "1");
  node.memory_full = true;
  EXPECT_EQ(health(), "degraded: memory is full");
  node.unreachable_voters = {"n3"};
  EXPECT_EQ(health(), "degraded: voter n3 is unreachable; memory is full");
  EXPECT_EQ(field("failures_survived"), "0");
  node.impairments = {"n1 has no read lease", "n2 has no read lease"};
  EXPECT_EQ(health(),
            "degraded: voter n3 is unreachable; n1 has no read lease; n2 has no read lease; memory "
            "is full");
  EXPECT_EQ(field("health_codes"), "voter-unreachable,member-impaired,memory-full");
  EXPECT_EQ(field("impairments"), "2");
  node.impairments.clear();
  node.memory_full = false;
  node.state = NodeState::kJoining;
  node.leader = "";
  EXPECT_EQ(health(), "degraded: an election is in progress; voter n3 is unreachable");
  node.role = NodeRole::kStandby;
  EXPECT_EQ(health(), "down: an election is in progress; voter n3 is unreachable");
  node.state = NodeState::kNoQuorum;
  node.unreachable_voters = {"n2", "n3"};
  EXPECT_EQ(health(), "down: no quorum; voters n2, n3 are unreachable");
  EXPECT_EQ(field("failures_survived"), "0");
  EXPECT_EQ(field("health_advice").find("ram evict"), std::string::npos) << "it needs a quorum";
}

TEST_F(MetricTable, KeyspaceListsTheLargestNamedTablesAndSumsTheRest) {
  std::vector<TableInfo> tables = {{"0", 1, 0}, {"a:b,c=\r\n%\xff", 9, 2}, {"empty", 0, 0}};
  for (int i = 0; i < 1'001; ++i) tables.push_back({"t" + std::to_string(i), 2, 1});
  const std::vector<std::string> section = {"keyspace"};
  const std::string info =
      info_text({*front_, front_->report(), fake_node().status}, {}, tables, section);
  EXPECT_TRUE(
      info.starts_with("# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\n"
                       "table_a%3Ab%2Cc%3D%0D%0A%25%FF:keys=9,expires=2,avg_ttl=0\r\n"
                       "table_t0:keys=2,expires=1,avg_ttl=0\r\n"));
  EXPECT_TRUE(info.ends_with("\r\ntables_other:keys=4,expires=2,avg_ttl=0\r\n"));
  EXPECT_EQ(info.find("empty"), std::string::npos);
}

TEST_F(MetricTable, KeysThatEndedAreCounted) {
  ask("SET a 1 PX 100\r\nSET b 2 PX 100\r\nSET c 3 PX 101");
  EXPECT_NE(ask("INFO stats").find("\r\nexpired_keys:0\r\n"), std::string::npos);
  pass(std::chrono::milliseconds(100));
  EXPECT_NE(ask("INFO stats").find("\r\nexpired_keys:2\r\n"), std::string::npos);
  EXPECT_NE(status().find(in_status("expired_keys") + ":2\r\n"), std::string::npos);
}

}  // namespace
}  // namespace ram::resp
