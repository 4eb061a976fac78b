// RAM.IMPORT: import mode (value/tables/import_mode.h), for `ram load --follow`.
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "api/detail.h"
#include "base/text.h"
#include "ram/attempt.h"
#include "resp/data/common_replies.h"
#include "resp/data/edits.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_help.h"
#include "resp/registry/command_table.h"
#include "value/tables/import_mode.h"

namespace ram::resp {
namespace {
namespace import_family {

// The commands that follow in the MULTI count on the mode, so they must not run without it.
void refuse_transaction(UpdateCall& call, std::string why, Reply& reply) {
  reply.error(why);
  call.over_limit = std::move(why);
}

void begin_import(UpdateCall& call, Reply& reply) {
  Batch batch;
  Detail::add(batch, value::kImportOperation);
  for (const std::string_view table : call.words.subspan(2)) {
    if (!is_clients_table(table)) return refuse_transaction(call, std::string(kNoTable), reply);
    if (call.attempt.get(value::kImportsTable, table)) continue;
    if (call.attempt.size(table) > 0) {
      return refuse_transaction(call,
                                "ERR table " + printable(table) +
                                    " has keys, and an import needs it empty; nothing was applied",
                                reply);
    }
    batch.put(value::kImportsTable, table, "");
  }
  if (apply_within_limits(call, std::move(batch), reply)) reply.ok();
}

void write_import(WriteCall& call, Reply&) {
  Detail::add(call.batch, value::kImportOperation);
  call.answer = answer_ok;
}

void end_import(WriteCall& call, Reply& error) {
  write_import(call, error);
  call.batch.clear(value::kImportsTable);
}

constexpr uint32_t kImports = kWrite | kAdmin | kAllTables | kSolo;

const Command kRows[] = {
    row("ram.import", "subcommand ...", -2, kContainer, "",
        "Controls import mode, which `ram load --follow` uses.", "", {}, "0.4.0"),
    row("ram.import|begin", "table [table ...]", -3, kImports, {}, "O(n), n: tables",
        "Puts empty tables into import mode: their keys do not expire, and writes fail with "
        "READONLY. If a table has keys and is not in import mode yet, the whole MULTI fails.",
        "OK", begin_import, "0.4.0"),
    row("ram.import|end", "", 2, kImports, {}, "O(n), n: tables",
        "Ends import mode for all tables.", "OK", end_import, "0.4.0"),
    help_row("ram.import|help"),
    row("ram.import|write", "", 2, kImports, {}, "O(1)",
        "Lets the rest of its MULTI write to tables in import mode, and store deadlines that are "
        "in the past. As the first command, it also makes the MULTI fail as a whole if any command "
        "fails.",
        "OK", write_import, "0.4.0"),
};

}  // namespace import_family
}  // namespace

std::span<const Command> import_commands() {
  return import_family::kRows;
}

}  // namespace ram::resp
