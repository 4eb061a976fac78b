#include "cli/admin/status_report.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <utility>

#include "base/text.h"
#include "options/units.h"
#include "resp/admin/health.h"
#include "resp/admin/metrics.h"

namespace ram::cli {

std::string aligned(std::vector<std::vector<std::string>> rows) {
  std::vector<size_t> widths;
  for (std::vector<std::string>& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) {
      row[i] = printable(row[i]);
      widths[i] = std::max(widths[i], width_of(row[i]));
    }
  }
  std::string out;
  for (const std::vector<std::string>& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      line += row[i] + std::string(widths[i] - width_of(row[i]) + 2, ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    out += line + "\n";
  }
  return out;
}

namespace {

std::string duration_of(int64_t ms) {
  return format_duration(std::chrono::milliseconds(std::max<int64_t>(ms, 0)));
}

std::string duration_or_dash(int64_t ms) {
  return ms > 0 ? duration_of(ms) : "-";
}

std::string size_of(int64_t bytes) {
  return format_size(static_cast<size_t>(std::max<int64_t>(bytes, 0)));
}

std::string count_of(int64_t number, const std::string& noun) {
  return std::to_string(number) + " " + noun + (number == 1 ? "" : "s");
}

std::string or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

std::string in_brackets(const std::string& text) {
  return text.empty() ? "" : " (" + text + ")";
}

std::vector<std::string> parts_of(const std::string& line, std::string_view separator) {
  std::vector<std::string> parts;
  for (size_t begin = 0; begin < line.size();) {
    const size_t end = std::min(line.find(separator, begin), line.size());
    parts.push_back(line.substr(begin, end - begin));
    begin = end + separator.size();
  }
  return parts;
}

// Only line breaks and repeats depend on clauses. Their words are never interpreted.
constexpr std::string_view kClauseSeparator = "; ";

// Removes the clause of `text` that ends with `quoted`, unless it is the first.
void erase_quotation(std::string& text, const std::string& quoted) {
  const std::string separator(kClauseSeparator);
  const size_t at = (text + separator).find(quoted + separator);
  if (quoted.empty() || at == std::string::npos) return;
  const size_t begin = text.rfind(separator, at);
  if (begin != std::string::npos) text.erase(begin, at + quoted.size() - begin);
}

// A code of a later version counts as a fault.
bool is_note(std::string_view name) {
  const std::optional<HealthCode> code = find_health_code(name);
  return code && health_severity(*code) == Health::kOk;
}

}  // namespace

std::optional<HealthCode> find_health_code(std::string_view name) {
  for (const HealthCode code : health_codes()) {
    if (health_code_name(code) == name) return code;
  }
  return std::nullopt;
}

StatusReport::Fields::Fields(const RespValue& map) {
  for (size_t i = 0; i + 1 < map.items.size(); i += 2) {
    fields_.emplace_back(map.items[i].text, map.items[i + 1]);
  }
}

std::string StatusReport::Fields::text(std::string_view name) const {
  for (const auto& [field, value] : fields_) {
    if (field != name) continue;
    return value.kind == RespValue::Kind::kInteger ? std::to_string(value.integer) : value.text;
  }
  return "";
}

int64_t StatusReport::Fields::number(std::string_view name) const {
  const std::string digits = text(name);
  int64_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value);
  return value;
}

void StatusReport::Fields::set(std::string_view name, std::string_view text) {
  auto found = std::ranges::find(fields_, name, &std::pair<std::string, RespValue>::first);
  if (found == fields_.end()) found = fields_.emplace(found, name, RespValue());
  found->second = {.kind = RespValue::Kind::kText, .text = std::string(text)};
}

void StatusReport::Fields::copy(std::string_view name, const Fields& from) {
  const auto by_name = &std::pair<std::string, RespValue>::first;
  const auto source = std::ranges::find(from.fields_, name, by_name);
  const auto target = std::ranges::find(fields_, name, by_name);
  if (source != from.fields_.end() && target != fields_.end()) *target = *source;
}

void StatusReport::Fields::write(JsonWriter& json) const {
  const auto fields = [&] {
    for (const auto& [field, value] : fields_) {
      json.key(field);
      if (value.kind == RespValue::Kind::kInteger) {
        json.value(value.integer);
      } else if (value.kind == RespValue::Kind::kNull) {
        json.null();
      } else {
        json.value(value.text);
      }
    }
  };
  json.object(fields, JsonWriter::Layout::kSpaced);
}

StatusReport::StatusReport(const RespValue& status, const RespValue& members) : status_(status) {
  for (const RespValue& member : members.items) members_.emplace_back(member);
}

Health StatusReport::health() const {
  for (const Health health : {Health::kOk, Health::kDegraded}) {
    if (status_.text("health") == health_name(health)) return health;
  }
  return Health::kDown;
}

std::vector<std::string> StatusReport::codes() const {
  return parts_of(status_.text("health_codes"), ",");
}

std::vector<StatusReport::Advice> StatusReport::advice() const {
  std::vector<Advice> all;
  const std::vector<std::string> known = codes();
  for (const std::string& part : parts_of(status_.text("health_advice"), resp::kAdviceSeparator)) {
    const std::string code = part.substr(0, part.find(": "));
    if (code != part && std::ranges::count(known, code) > 0) {
      all.push_back({code, part.substr(code.size() + 2), is_note(code)});
    } else if (!all.empty()) {  // a path may contain the separator
      all.back().text.append(resp::kAdviceSeparator).append(part);
    }
  }
  const std::string waiting = waiting_for();
  for (Advice& one : all) {
    // The advice for this code only quotes what the node waits for, which is too long for a line.
    if (find_health_code(one.code) != HealthCode::kNoQuorum || waiting.empty()) continue;
    one.steps = parts_of(waiting, kClauseSeparator);
    one.text = "waiting for " + one.steps.front();
    one.steps.erase(one.steps.begin());
  }
  return all;
}

bool StatusReport::advice_explains_wait() const {
  return status_.text("health_advice").find(waiting_for()) != std::string::npos;
}

bool StatusReport::allows_restart() const {
  return health() == Health::kDegraded && std::ranges::all_of(codes(), [](const std::string& code) {
           return code == "memory-full" || code == "not-durable" || code == "certificate-expired" ||
                  is_note(code);
         });
}

std::string StatusReport::health_line() const {
  const std::string reason = status_.text("health_reason");
  return std::string(health_name(health())) + (reason.empty() ? "" : ": " + reason);
}

std::optional<StatusReport::Leader> StatusReport::leader() const {
  if (status_.text("role") == "leader") return std::nullopt;
  for (const Fields& member : members_) {
    if (member.number("leader") == 0) continue;
    return Leader{member.text("name"), member.text("id"), member.text("client")};
  }
  return std::nullopt;
}

Status StatusReport::set_leaders_answer(const RespValue& status, const RespValue& members) {
  const Fields its(status);
  const std::optional<Leader> wanted = leader();
  if (!wanted || its.text("id") != wanted->id) {
    return Status::unavailable(or_dash(wanted ? wanted->client : "") + " is another node");
  }
  if (its.text("role") != "leader") return Status::unavailable("it no longer leads");
  leaders_name_ = wanted->name;
  // Only the leader knows these.
  for (const std::string_view field : {"recently_reserved_ms", "reserved_by"}) {
    status_.copy(field, its);
  }
  for (Advice& one : StatusReport(status, {}).advice()) {
    if (find_health_code(one.code) != HealthCode::kWritesDelayed) continue;
    leaders_delay_notes_.push_back(std::move(one));
  }
  // The checks and the JSON must see a note that the table shows.
  const std::string delayed(health_code_name(HealthCode::kWritesDelayed));
  if (!leaders_delay_notes_.empty() && std::ranges::count(codes(), delayed) == 0) {
    const auto append = [this](std::string_view field, std::string_view separator,
                               const std::string& last) {
      std::string all = status_.text(field);
      status_.set(field, all.append(all.empty() ? "" : separator).append(last));
    };
    append("health_codes", ",", delayed);
    for (const Advice& one : leaders_delay_notes_) {
      append("health_advice", resp::kAdviceSeparator, one.code + ": " + one.text);
    }
  }
  members_.clear();
  for (const RespValue& member : members.items) members_.emplace_back(member);
  return {};
}

std::chrono::milliseconds StatusReport::leave_timeout() const {
  return std::chrono::milliseconds(std::max<int64_t>(status_.number("leave_timeout_ms"), 0));
}

// Empty: there is nothing to say about it.
std::string StatusReport::members_from() const {
  if (!leaders_name_.empty()) return "as the leader " + leaders_name_ + " knows them";
  if (trouble_.empty()) return "";
  return "as " + status_.text("name") + " knows them; " + trouble_;
}

// Scripts match this layout with grep, so it stays as it is.
std::string StatusReport::json() const {
  JsonWriter json;
  const auto members = [&] {
    for (const Fields& member : members_) member.write(json);
  };
  const auto report = [&] {
    status_.write(json.key("status"));
    json.key("members").array(members, JsonWriter::Layout::kLines);
    json.key("members_from").value(leaders_name_.empty() ? status_.text("name") : leaders_name_);
    if (!trouble_.empty()) json.key("trouble").value(trouble_);
    if (tables_) tables_->write(json.key("tables"));
  };
  return json.object(report, JsonWriter::Layout::kLines).take() + "\n";
}

std::string StatusReport::summary() const {
  std::vector<std::vector<std::string>> rows;
  const auto row = [&rows](const char* name, std::string text) {
    rows.push_back({name, std::move(text)});
  };
  row("node", status_.text("name") + ", version " + status_.text("version") +
                  in_brackets(status_.text("build")) + ", up " +
                  duration_of(status_.number("uptime_ms")));
  if (!status_.text("health").empty()) row("health", health_line());
  // What the node waits for appears once: in the reason no-quorum, or else in its own row.
  std::string waiting = waiting_for();
  for (Advice& one : advice()) {
    const std::optional<HealthCode> code = find_health_code(one.code);
    if (code == HealthCode::kJoining) erase_quotation(one.text, waiting);
    if (code == HealthCode::kNoQuorum) waiting = "a leader";
    if (code == HealthCode::kWritesDelayed && !leaders_delay_notes_.empty()) continue;
    row(one.is_note ? "note" : "reason", one.code + ": " + one.text);
    for (const std::string& step : one.steps) row("", step);
  }
  for (const Advice& one : leaders_delay_notes_) row("note", one.code + ": " + one.text);
  if (status_.number("clock_distrusted") != 0) {
    row("clock",
        "this node distrusts its clock, so it has no read lease and refuses ephemeral keys and "
        "locks; its log says why. Correct the clock, and restart the node");
  }
  // A node that joins does so in both.
  const std::string state = status_.text("state");
  const std::string role = status_.text("role");
  row("state", state == role ? state : state + ", " + role);
  if (const std::string shard = status_.text("shard"); !shard.empty()) {
    // The field says "doubt" for a shard without data, which is usually just new.
    const bool is_empty = std::ranges::count(codes(), health_code_name(HealthCode::kShardNew)) > 0;
    row("shard", shard + ", " + (is_empty ? "empty" : status_.text("shard_state")) + ", " +
                     count_of(status_.number("shard_slots"), "slot"));
  }
  if (const std::string cluster = status_.text("cluster"); !cluster.empty()) {
    row("cluster", cluster + ", " + count_of(status_.number("members"), "member") + ", " +
                       count_of(status_.number("voters"), "voter") + ", leader " +
                       or_dash(status_.text("leader")) + ", term " + status_.text("term"));
    for (const Fields& member : members_) {
      if (member.number("avoids_leading") != 0) row("", member.text("name") + " avoids leading");
    }
    if (const std::string ancestor = status_.text("ancestor"); !ancestor.empty()) {
      row("after", "cluster " + ancestor + ", from which it was recovered");
    }
    row("data", "revision " + status_.text("revision") + ", applied " + status_.text("applied") +
                    " of " + status_.text("commit") + " committed" + counts_of("data", ", "));
    if (tables_) row("tables", tables_->line());
  }
  if (const std::string migration = status_.text("migration"); !migration.empty()) {
    row("migration", migration + ", from " + status_.text("migration_source"));
  }
  if (status_.number("import_tables") > 0) row("import", import_line());
  if (const std::string held = status_.text("level_waits_for"); !held.empty()) {
    row("level", status_.text("level") + "; the upgrade is not finalized: " + held);
  }
  if (!status_.text("memory_bytes_max").empty()) row("memory", memory_taken());
  if (uses_disks()) row("disk", disk_line());
  if (const std::string counts = counts_of("reads", "; so far "); !counts.empty()) {
    row("reads", how_reads_are_answered() + counts);
  }
  if (const std::string guard = status_.text("clock_guard"); !guard.empty()) {
    const int64_t stalls = status_.number("clock_stalls");
    row("clock", "device: " + guard +
                     (stalls == 0 ? ""
                                  : "; a member's clock stood still " + count_of(stalls, "time") +
                                        ", see this node's log"));
  }
  if (const std::string delayed = status_.text("delayed_by"); !delayed.empty()) {
    row("writes", "waiting for " + delayed);
  }
  if (const std::string held = reservations_line(); !held.empty()) row("writes", held);
  if (const std::string ends = status_.text("certificate_trouble"); !ends.empty()) {
    row("tls-cert", ends);
  }
  if (!waiting.empty()) row("waiting", waiting);
  for (std::string& line : joining_lines()) row("joining", std::move(line));
  if (const std::string from = members_from(); !from.empty()) row("members", from);
  return aligned(std::move(rows));
}

std::vector<std::string> StatusReport::joining_lines() const {
  constexpr size_t kNamedMax = 3;
  std::vector<std::string> lines;
  std::map<std::string, int64_t> waiting;
  for (const Fields& member : members_) {
    if (!joins(member)) continue;
    const std::string what = or_dash(member.text("waiting_for"));
    lines.push_back(member.text("name") + ", which waits for " + what);
    ++waiting[what];
  }
  if (lines.size() <= kNamedMax) return lines;
  lines.clear();
  for (const auto& [what, count] : waiting) {
    lines.push_back(count_of(count, "node") + (count == 1 ? ", which" : ", each of which") +
                    " waits for " + what);
  }
  return lines;
}

std::string StatusReport::counts_of(std::string_view line, std::string_view before) const {
  std::string out;
  for (const resp::Metric& metric : resp::all_metrics()) {
    const std::string count = metric.line == line ? status_.text(metric.name) : "";
    if (count.empty()) continue;  // an older node does not tell it
    out.append(out.empty() ? before : ", ").append(count).append(" ").append(metric.words);
  }
  return out;
}

std::string StatusReport::import_line() const {
  const std::string migration = status_.text("migration");
  const bool has_loader = migration == "following" || migration == "fencing";
  return "eviction is off, and these tables refuse writes: " + status_.text("import_table_names") +
         (has_loader ? "" : "; no migration needs this, so end it with RAM.IMPORT END");
}

std::string StatusReport::reservations_line() const {
  const std::string holder = status_.text("reserved_by");
  if (holder.empty()) return "";
  return "held back by reservations for " + duration_of(status_.number("recently_reserved_ms")) +
         " of the last minute, mostly from " + holder + "; SLOWLOG GET at " + holder +
         " shows the script or transaction";
}

std::string StatusReport::memory_taken() const {
  const int64_t bytes = status_.number("memory_bytes");
  const int64_t most = status_.number("memory_bytes_max");
  const std::string whose = status_.text("memory_limited_by");
  std::string line = size_of(bytes) + " of data, of " + size_of(most) + " (--max-memory of " +
                     (whose.empty() ? status_.text("name") : whose) + ")";
  if (const int64_t hundredth = most / 100; hundredth > 0 && bytes > 90 * hundredth) {
    line += ", " + std::to_string(bytes / hundredth) + " % full";
  }
  if (const int64_t refused = status_.number("writes_refused"); refused > 0) {
    line += "; " + count_of(refused, "write") + " refused so far";
  }
  return line;
}

bool StatusReport::uses_disks() const {
  const auto has_disk = [](const Fields& node) {
    return !node.text("disk").empty() && node.text("disk") != "off";
  };
  return has_disk(status_) || std::ranges::any_of(members_, has_disk);
}

std::string StatusReport::disk_line() const {
  std::string line = or_dash(status_.text("disk"));
  if (const int64_t bytes = status_.number("disk_bytes"); bytes > 0) line += ", " + size_of(bytes);
  if (const int64_t free = status_.number("disk_free_bytes"); free > 0) {
    line += ", " + size_of(free) + " free";
  }
  if (status_.text("cluster").empty()) return line;
  return line + "; the cluster is " + (status_.number("durable") != 0 ? "durable" : "not durable");
}

std::string StatusReport::how_reads_are_answered() const {
  const std::string state = status_.text("state");
  if (std::ranges::count(codes(), health_code_name(HealthCode::kDataDropped)) > 0) {
    return "refused, including stale reads, until this node has its data again";
  }
  if (state == "joining" || state == "no-quorum") return "refused, except stale reads";
  const std::string reason = status_.text("lease_reason");
  if (state == "leaving" && reason == "no-leader") return "refused, except stale reads";
  if (reason == "off") return "through the leader, which asks a quorum, as leases are off";
  if (status_.text("reads") == "quorum") return "through the leader, which asks a quorum";
  if (status_.text("reads") == "leader") return "through the leader";
  if (reason == "not-asked") return "through the leader, because of --no-read-lease";
  if (reason == "clock") return "through the leader, because this node cannot rely on its clock";
  if (reason == "leader-has-none") {
    return "through the leader, because the leader cannot rely on its clock (`ram status` there "
           "says what to do)";
  }
  return status_.number("lease") != 0
             ? "from memory, under a lease for " + duration_of(status_.number("lease_ms"))
             : "through the leader, without a lease" + in_brackets(reason);
}

bool StatusReport::joins(const Fields& member) {
  return member.text("state") == "joining";
}

std::string StatusReport::lease_of(const Fields& member) {
  if (member.number("lease") != 0) return duration_of(member.number("lease_ms"));
  const std::string reason = or_dash(member.text("lease_reason"));
  return reason == "readmission" ? reason + " in " + duration_of(member.number("readmit_ms"))
                                 : reason;
}

std::string StatusReport::delays_of(const Fields& member) {
  const std::string all = duration_or_dash(member.number("delayed_ms"));
  const int64_t now = member.number("delaying_ms");
  return now > 0 ? all + ", now " + duration_of(now) : all;
}

std::string StatusReport::level_of(const Fields& member) {
  return or_dash(member.text("level")) + (member.number("holds_level") != 0 ? ", held" : "");
}

// Older leaders tell with it what stands behind the version of newer members.
std::string StatusReport::version_of(const Fields& member) {
  const std::string version = member.text("version");
  return or_dash(version.substr(0, version.find('+')));
}

std::string StatusReport::members_table() const {
  std::vector<std::vector<std::string>> rows = {{"MEMBER", "ROLE", "STATE", "SINCE", "LAG", "LEASE",
                                                 "DELAYED", "CLIENTS", "PEERS", "VERSION",
                                                 "LEVEL"}};
  const bool shows_disks = uses_disks();
  if (shows_disks) rows.back().emplace_back("DISK");
  // In a fleet, the voters and the living pods must not be scattered among dead ones.
  constexpr size_t kUnsortedMax = 9;
  std::vector<Fields> members = members_;
  if (members.size() > kUnsortedMax) {
    std::ranges::stable_sort(members, {}, [](const Fields& member) {
      return member.text("role") == "voter" ? 0 : member.text("state") != "silent" ? 1 : 2;
    });
  }
  for (const Fields& member : members) {
    const bool leader = member.number("leader") != 0;
    rows.push_back({member.text("name"), leader ? "leader" : member.text("role"),
                    member.text("state"), duration_of(member.number("since_ms")),
                    joins(member) ? "-" : member.text("lag"), lease_of(member), delays_of(member),
                    or_dash(member.text("client")), member.text("address"), version_of(member),
                    level_of(member)});
    if (shows_disks) rows.back().push_back(or_dash(member.text("disk")));
  }
  return aligned(std::move(rows));
}

std::string StatusReport::table() const {
  return members_.empty() ? summary() : summary() + "\n" + members_table();
}

}  // namespace ram::cli
