#include "resp/registry/access_request.h"

#include <algorithm>
#include <optional>

#include "base/ascii.h"
#include "resp/registry/command_categories.h"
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

// Whether `name` is among those from number `from` on.
bool has_word(Words words, size_t from, string_view name) {
  return std::ranges::any_of(words.subspan(std::min(from, words.size())),
                             [name](string_view word) { return is_word(word, name); });
}

// The table behind the last DB of a COPY, which is the one that counts.
std::optional<string_view> destination_of_copy(Words words) {
  std::optional<string_view> table;
  for (size_t i = 3; i + 1 < words.size(); ++i) {
    if (is_word(words[i], "DB")) table = words[++i];
  }
  return table;
}

enum class ChannelArguments : uint8_t { kNone, kFirst, kAll, kPatterns };

// What is asked for each request, looked up once for each command.
struct Facts {
  explicit Facts(const Command& command)
      : uses(key_uses_of(command)),
        is_set(command.name == "set"),
        is_copy(command.name == "copy"),
        is_move(command.name == "move"),
        is_bitfield(command.name == "bitfield"),
        is_script(runs_script(command)),
        is_watch(command.name == "ram.watch"),
        names_table(command.name == "select" || command.name == "ram.in"),
        // With keys, or without: DBSIZE, SCAN. What works without a cluster is about the node.
        touches_table(command.keys.first != 0 ||
                      ((command.has(kReadonly) || command.has(kWrite)) && !command.has(kLoading))),
        reads_all(command.name.starts_with("ram.dump")),
        touches_all(reads_all || command.name == "flushall" || command.name == "ram.tables") {
    const string_view name = command.name;
    if (name == "publish" || name == "spublish") channels = ChannelArguments::kFirst;
    if (name == "subscribe" || name == "ssubscribe") channels = ChannelArguments::kAll;
    if (name == "psubscribe") channels = ChannelArguments::kPatterns;
  }

  KeyUses uses;
  bool is_set;
  bool is_copy;
  bool is_move;
  bool is_bitfield;
  bool is_script;
  bool is_watch;
  bool names_table;  // as its first argument
  bool touches_table;
  bool reads_all;
  bool touches_all;
  ChannelArguments channels = ChannelArguments::kNone;
};

size_t number_of(const Command& command) {
  static const Command* const first = command_table().data();
  return static_cast<size_t>(&command - first);
}

const Facts& facts_of(size_t number) {
  static const std::vector<Facts> all(command_table().begin(), command_table().end());
  return all[number];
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
    const bool is_in = asked->name == "ram.in";
    const bool runs_another = is_in || asked->name == "ram.once";
    if (!runs_another || verdict.denial != access::Denial::kNone) return verdict;
    // RAM.IN table command ..., RAM.ONCE token command ...: what that runs, where it runs it. No
    // recursion: clients send as many of them as they like.
    if (is_in) table = words[1];
    words = words.subspan(2);
    asked = find_command(words);
    if (asked == nullptr || !arity_fits(*asked, words)) return verdict;  // it is refused for that
  }
}

access::Verdict AccessRequest::check_one(const access::Rights& rights, const Command& command,
                                         Words words, string_view table) {
  access::Request request{.command = number_of(command)};
  const Facts& facts = facts_of(request.command);
  if (words.size() > 1) request.first_word = words[1];
  if (facts.names_table) {
    request.table = words[1];
  } else if (facts.touches_table) {
    request.table = table;
  }
  if (facts.is_move) request.destination_table = words[2];
  if (facts.is_copy) request.destination_table = destination_of_copy(words);
  request.all_tables = facts.touches_all;
  request.all_keys = facts.reads_all;
  keys_.clear();
  if (rights.depend_on_keys()) {
    const bool reads_old = facts.is_set && has_word(words, 3, "GET");
    const bool only_reads =
        facts.is_bitfield && !has_word(words, 2, "SET") && !has_word(words, 2, "INCRBY");
    const bool is_prefix = facts.is_watch && has_word(words, 2, "PREFIX");
    const auto add = [&](string_view key) {
      const Uses& its = keys_.empty() ? facts.uses.first : facts.uses.others;
      keys_.push_back({key, its.reads || reads_old, its.writes && !only_reads, is_prefix});
    };
    for_each_key(command, words, add);
    if (facts.is_script) std::ranges::for_each(keys_of_script(words), add);
  }
  request.keys = keys_;
  if (facts.channels != ChannelArguments::kNone) {
    request.channels =
        facts.channels == ChannelArguments::kFirst ? words.subspan(1, 1) : words.subspan(1);
    request.channels_are_patterns = facts.channels == ChannelArguments::kPatterns;
  }
  return rights.check(request);
}

}  // namespace ram::resp
