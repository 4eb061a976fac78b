// The replies to RAM.STATUS, RAM.MEMBERS and INFO keyspace, as a table for people or as JSON.
//
// The leader knows most about the members, so its list replaces that of the node that was asked.
//
// Fields that this version does not know are kept in the JSON. Values.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/json_writer.h"
#include "cli/admin/table_sizes.h"
#include "cli/client/resp_client.h"
#include "ram/node.h"
#include "ram/status.h"

namespace ram::cli {

// Columns as wide as their widest cell, two spaces between; the first row is the heading. What is
// in them came from other machines.
std::string aligned(std::vector<std::vector<std::string>> rows);

// Nothing: this version has no such code.
std::optional<HealthCode> find_health_code(std::string_view name);

class StatusReport {
 public:
  // The replies, as RESP2 has maps: flat arrays. What is malformed is left out.
  StatusReport(const RespValue& status, const RespValue& members);

  // The member that the asked node follows, if it follows one.
  struct Leader {
    std::string name;
    std::string id;
    std::string client;  // where it can be asked; may be empty
  };
  std::optional<Leader> leader() const;

  // What that leader answered to the same; fails, with one line, if it is not that leader (any
  // more). Then nothing changes.
  Status set_leaders_answer(const RespValue& status, const RespValue& members);
  // Why the members are shown as the asked node knows them.
  void set_trouble(std::string why) { trouble_ = std::move(why); }

  void set_tables(TableSizes tables) { tables_ = std::move(tables); }

  Health health() const;
  // Those of all reasons and notes.
  std::vector<std::string> codes() const;
  struct Advice {
    std::string code;
    std::string text;
    bool is_note = false;
    std::vector<std::string> steps = {};  // further lines
  };
  std::vector<Advice> advice() const;
  // The only faults are full memory, an expired certificate, or that the cluster is not durable.
  bool allows_restart() const;
  // "ok", or such as "degraded: voter n3 is unreachable".
  std::string health_line() const;
  // Whether the node's state is `ok`.
  bool serves() const { return status_.text("state") == "ok"; }
  // Empty: nothing.
  std::string waiting_for() const { return status_.text("waiting_for"); }
  // Whether advice() contains that text.
  bool advice_explains_wait() const;

  // For how long the node may try to leave its cluster.
  std::chrono::milliseconds leave_timeout() const;

  std::string table() const;
  std::string json() const;

 private:
  class Fields {
   public:
    explicit Fields(const RespValue& map);
    // Empty and 0 if there is no such field.
    std::string text(std::string_view name) const;
    int64_t number(std::string_view name) const;
    void set(std::string_view name, std::string_view text);
    // Does nothing unless both have the field.
    void copy(std::string_view name, const Fields& from);
    void write(JsonWriter& json) const;

   private:
    std::vector<std::pair<std::string, RespValue>> fields_;
  };

  std::string summary() const;
  // Those that have a place in this line of the summary, with `before` in front; empty: none.
  std::string counts_of(std::string_view line, std::string_view before) const;
  std::vector<std::string> joining_lines() const;
  std::string import_line() const;
  // Empty: reservations have delayed no write of late.
  std::string reservations_line() const;
  std::string memory_taken() const;
  bool uses_disks() const;
  std::string disk_line() const;
  std::string how_reads_are_answered() const;
  std::string members_table() const;
  std::string members_from() const;
  // It is no member yet.
  static bool joins(const Fields& member);
  // How long a member's lease lasts, or why it has none.
  static std::string lease_of(const Fields& member);
  // For how long writes have waited for it.
  static std::string delays_of(const Fields& member);
  // What it understands.
  static std::string level_of(const Fields& member);
  static std::string version_of(const Fields& member);

  Fields status_;
  std::string leaders_name_;  // who gave members_, if not the asked node
  std::string trouble_;       // why it was not asked
  std::vector<Fields> members_;
  // Only the leader knows all members that slow its writes.
  std::vector<Advice> leaders_delay_notes_;
  std::optional<TableSizes> tables_;  // nothing: the node was not asked, or refused
};

}  // namespace ram::cli
