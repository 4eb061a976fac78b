#include "http/data_view.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/server_port.h"
#include "base/limits.h"
#include "http/value_page.h"
#include "ram/moment.h"
#include "ram/view.h"
#include "resp/data/key_type.h"
#include "value/tables/ordered_tables.h"

namespace ram::http {
namespace {

constexpr size_t kTablesListed = 1000;
constexpr size_t kKeysListed = 100;
// A request visits at most so many keys in search of a prefix, since probes share its thread.
constexpr size_t kKeysVisited = 50'000;
// The cursor of an ordered table is this character and the last key that was visited.
constexpr char kAfterKey = '>';

std::string_view command_that_reads(Kind kind) {
  switch (kind) {
    case Kind::kHash:
      return "hgetall";
    case Kind::kSet:
      return "smembers";
    case Kind::kSortedSet:
    case Kind::kKeyOrder:
      return "zrange";
    case Kind::kList:
      return "lrange";
    case Kind::kStream:
      return "xrange";
    case Kind::kString:
      break;
  }
  return "get";
}

void add_empty_ordered_tables(const Moment& moment, std::vector<TableInfo>& with_keys) {
  std::set<std::string> names;
  const auto note = [&names](std::string_view name, const View&) { names.emplace(name); };
  uint64_t cursor = 0;
  do {
    cursor = moment.scan_all(value::kKeyOrdersTable, cursor, kTablesListed, note);
  } while (cursor != 0);
  for (const TableInfo& table : with_keys) names.erase(table.name);
  for (const std::string& name : names) with_keys.push_back({.name = name});
}

// One request of one user.
class DataRequest {
 public:
  DataRequest(Node& node, const access::User& user, const access::Catalogue& catalogue,
              const Query& query, bool is_stale)
      : node_(node), user_(user), catalogue_(catalogue), query_(query), is_stale_(is_stale) {}

  Answer answer() {
    if (!query_.contains("table")) return tables();
    table_ = text("table");
    if (table_.size() > kTableNameBytesMax) return one_line(400, "the table name is too long");
    const std::optional<uint64_t> cursor = has_key_cursor() ? 0 : number("cursor");
    const std::optional<uint64_t> from = number("from");
    const std::optional<uint64_t> element = number("element");
    if (!cursor || !from || !element) {
      return one_line(400, "cursor, from and element must be whole numbers");
    }
    const Moment moment = node_.moment();
    if (!has_data(moment)) return one_line(503, no_data_status().message());
    if (!query_.contains("key")) return keys(moment, text("prefix"), *cursor);
    return value(moment, text("key"), query_.contains("element") ? element : std::nullopt, *from);
  }

 private:
  std::string_view text(std::string_view name) const {
    const auto found = query_.find(name);
    return found == query_.end() ? std::string_view() : found->second;
  }

  bool has_key_cursor() const { return text("cursor").starts_with(kAfterKey); }

  // 0 if the parameter is missing.
  std::optional<uint64_t> number(std::string_view name) const {
    const std::string_view digits = text(name);
    uint64_t parsed = 0;
    if (digits.empty()) return parsed;
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), parsed);
    return error == std::errc() && end == digits.end() ? std::optional(parsed) : std::nullopt;
  }

  bool may_run(std::string_view command, std::optional<std::string_view> key = {}) const {
    const std::optional<size_t> place = catalogue_.find(command);
    if (!place) return false;
    const access::KeyUse use{.key = key.value_or(""), .writes = false};
    const access::Request request{.command = *place,
                                  .first_word = use.key,
                                  .table = table_,
                                  .keys = {&use, key ? size_t{1} : size_t{0}}};
    return user_.rights.check(request).denial == access::Denial::kNone;
  }

  template <class Fill>
  Answer json_of(Fill fill) const {
    JsonWriter json;
    json.object([&] {
      if (is_stale_) json.key("warning").value("stale");
      fill(json);
    });
    return {.type = "application/json", .body = json.take()};
  }

  Answer not_found(const std::string& what) const {
    const char* const doubt = " on this node, which cannot reach a quorum and may be out of date";
    return one_line(404, "there is no such " + what + (is_stale_ ? doubt : ""));
  }

  Answer tables() const {
    const bool had_data = has_data(node_.moment());
    Result<std::vector<TableInfo>> all = node_.tables();
    if (!all.ok()) return one_line(503, all.status().message());
    std::erase_if(*all, [](const TableInfo& table) { return table.size == 0; });
    const Moment moment = node_.moment();
    if (!had_data || !has_data(moment)) return one_line(503, no_data_status().message());
    add_empty_ordered_tables(moment, *all);
    std::erase_if(
        *all, [this](const TableInfo& table) { return !user_.rights.may_use_table(table.name); });
    std::ranges::stable_sort(*all, std::ranges::greater(), &TableInfo::bytes);
    return json_of([&](JsonWriter& json) {
      json.key("total").value(uint64_t{all->size()}).key("tables").array([&] {
        for (const TableInfo& table : std::span(*all).first(std::min(all->size(), kTablesListed))) {
          json.object([&] {
            json.key("name").value(percent_encoded(table.name));
            json.key("keys").value(table.size).key("expires").value(table.ending);
            json.key("bytes").value(table.bytes);
            if (moment.is_ordered(table.name)) json.key("ordered").value(uint64_t{1});
          });
        }
      });
    });
  }

  void describe(const Moment& moment, std::string_view key, const View& view,
                JsonWriter& json) const {
    json.key("key").value(percent_encoded(key)).key("type").value(resp::type_name(view));
    json.key("length").value(length_of(view));
    if (!may_run("ttl", key) && !may_run("pttl", key)) return;
    const std::optional<Ending> ending = moment.ending(table_, key);
    json.key("ttl_ms").value(ending ? int64_t{ending->left.count()} : int64_t{-1});
  }

  Answer keys(const Moment& moment, std::string_view prefix, uint64_t cursor) const {
    if (!may_run("scan")) return one_line(403, "this user may not run SCAN in this table");
    return json_of([&](JsonWriter& json) {
      std::string next;
      json.key("keys").array([&] {
        next = cursor == 0 && moment.is_ordered(table_) ? list_range(moment, prefix, json)
                                                        : list_scan(moment, prefix, cursor, json);
      });
      // A string, since JavaScript's numbers have only 53 bits.
      if (!next.empty()) json.key("cursor").value(next);
    });
  }

  // Returns whether the user may see the key.
  bool list(const Moment& moment, std::string_view key, const View& view, JsonWriter& json) const {
    if (!may_run(command_that_reads(view.kind()), key)) return false;
    json.object([&] { describe(moment, key, view, json); });
    return true;
  }

  // These two return the next cursor, which is empty at the end.
  std::string list_scan(const Moment& moment, std::string_view prefix, uint64_t cursor,
                        JsonWriter& json) const {
    size_t listed = 0;
    const auto visit = [&](std::string_view key, const View& view) {
      if (key.starts_with(prefix) && list(moment, key, view, json)) ++listed;
    };
    for (size_t visited = 0; visited < kKeysVisited && listed < kKeysListed;
         visited += kKeysListed) {
      cursor = moment.scan_all(table_, cursor, kKeysListed, visit);
      if (cursor == 0) return {};
    }
    return std::to_string(cursor);
  }

  std::string list_range(const Moment& moment, std::string_view prefix, JsonWriter& json) const {
    KeyRange rest = KeyRange().with_prefix(prefix);
    if (has_key_cursor()) rest.after(text("cursor").substr(1));
    size_t listed = 0;
    size_t visited = 0;
    for (const RangeRow& row : moment.range(table_, std::move(rest))) {
      if (list(moment, row.key, row.value, json)) ++listed;
      if (++visited == kKeysVisited || listed == kKeysListed) {
        return percent_encoded(kAfterKey + std::string(row.key));
      }
    }
    return {};
  }

  Answer value(const Moment& moment, std::string_view key, std::optional<uint64_t> element,
               uint64_t from) const {
    if (key.size() > kKeyBytesMax) return one_line(400, "the key is too long");
    const View view = moment.peek(table_, key);
    // One refusal for all causes, so that it does not reveal whether the key exists.
    if (!may_run(command_that_reads(view.kind()), key)) {
      return one_line(403, "this user may not read this key");
    }
    if (!served_slots(moment).range.has_key(key)) {
      return one_line(404, "this shard does not serve the key's hash slot");
    }
    if (!view.exists()) return not_found("key");
    const bool has_elements = view.kind() != Kind::kString && view.kind() != Kind::kStream;
    if (element && (!has_elements || *element >= view.size())) {
      return not_found("element");
    }
    return json_of([&](JsonWriter& json) {
      describe(moment, key, view, json);
      json.key("revision").value(view.revision());
      if (element) {
        write_element_page(view, *element, from, json);
      } else {
        write_value_page(view, from, json);
      }
    });
  }

  Node& node_;
  const access::User& user_;
  const access::Catalogue& catalogue_;
  const Query& query_;
  std::string_view table_;
  const bool is_stale_;
};

}  // namespace

Answer view_data(Node& node, const access::User& user, const access::Catalogue& catalogue,
                 const Query& query, bool is_stale) {
  return DataRequest(node, user, catalogue, query, is_stale).answer();
}

}  // namespace ram::http
