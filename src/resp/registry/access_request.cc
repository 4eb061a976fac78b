#include "resp/registry/access_request.h"

#include <optional>

#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/registry/missing_commands.h"

namespace ram::resp {
namespace {

using std::string_view;

std::vector<access::CatalogueRow> catalogue_rows() {
  std::vector<access::CatalogueRow> rows;
  for (const Command& command : command_table()) {
    access::CatalogueRow& row = rows.emplace_back();
    row.name = command.name;
    for (const string_view name : categories_of(command)) {
      row.categories |= access::category_of(name);
    }
  }
  return rows;
}

// Whether the command uses a table, with keys or without (DBSIZE, SCAN). A command that works
// without a cluster concerns only the node.
bool touches_table(const Command& command) {
  return command.keys.any() ||
         ((command.has(kReadonly) || command.has(kWrite)) && !command.has(kLoading));
}

size_t number_of(const Command& command) {
  static const Command* const first = command_table().data();
  return static_cast<size_t>(&command - first);
}

}  // namespace

const access::Catalogue& catalogue() {
  static const access::Catalogue made(catalogue_rows(), exists_elsewhere);
  return made;
}

access::Verdict AccessRequest::check(const access::Rights& rights, const Command& command,
                                     Words words, std::string_view table) {
  if (rights.are_all()) return {};
  const Command* asked = &command;
  for (;;) {
    const access::Verdict verdict = check_one(rights, *asked, words, table);
    if (!asked->has(kWraps) || verdict.denial != access::Denial::kNone) return verdict;
    // Check the wrapped command in its table. No recursion: a client can nest any number of them.
    if (asked->has(kNamesTable)) table = words[1];
    words = words.subspan(2);
    asked = find_command(words);
    if (asked == nullptr || !arity_fits(*asked, words)) return verdict;  // it is refused for that
  }
}

access::Verdict AccessRequest::check_one(const access::Rights& rights, const Command& command,
                                         Words words, string_view table) {
  access::Request request{.command = number_of(command)};
  const AccessNeeds needs = command.needs(words);
  if (words.size() > 1) request.first_word = words[1];
  if (command.has(kNamesTable)) {
    request.table = words[1];
  } else if (touches_table(command)) {
    request.table = table;
  }
  request.destination_table = needs.destination_table;
  request.all_tables = command.has(kAllTables);
  request.all_keys = command.has(kReadsAllKeys) || needs.reads_all_keys;
  keys_.clear();
  if (rights.depend_on_keys()) {
    const auto add = [&](string_view key, KeyUse widest, bool is_prefix) {
      const KeyUse how = needs.key_use.value_or(widest);
      keys_.push_back({.key = key,
                       .reads = (how & use::kAccess) != 0,
                       .writes = (how & (use::kUpdate | use::kInsert | use::kDelete)) != 0,
                       .is_prefix = is_prefix});
    };
    for_each_named_key(command, words, [&](string_view key, KeyUse widest) {
      add(key, widest, needs.keys_are_prefixes);
    });
    if (needs.key_prefix) add(*needs.key_prefix, use::kModify, /*is_prefix=*/true);
  }
  request.keys = keys_;
  request.channels = needs.channels;
  request.channels_are_patterns = needs.channels_are_patterns;
  return rights.check(request);
}

}  // namespace ram::resp
