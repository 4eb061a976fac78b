// The `ram` binary: reads the command line and runs the verb that it names.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "base/own_descriptors.h"
#include "base/preview.h"
#include "cli/common/output.h"
#include "cli/common/renamed_flags.h"
#include "cli/common/usage_error.h"
#include "cli/common/verb.h"
#include "cli/serve/log_lines.h"
#include "options/spelling.h"

namespace ram::cli {
namespace {

constexpr const char* kAbout =
    "ram: a replicated in-memory key-value store.\n\n"
    "Every node holds all the data and accepts any read or write, and no read is ever stale.\n"
    "Nodes speak the Redis protocol, so any Redis client works.";

constexpr const char* kExamples =
    "Examples:\n"
    "  ram serve                      one node: clients on 127.0.0.1:6379, peers on "
    "127.0.0.1:7379\n"
    "  ram serve --help               how to start a cluster of three\n"
    "  ram status                     the state of that node and its cluster\n"
    "  redis-cli -p 6379 set color green\n\n"
    "RAM_ADDRESS, RAM_CA_FILE, RAM_USER and RAM_PASSWORD_FILE set the default address and login\n"
    "of the subcommands that connect to a node.\n\n"
    "Exit codes: 0 success, 1 failure (standard error says why), 2 wrong usage.";

// Help and version are answers like any other; the rest is misuse.
int end_parsing(const CLI::App& ram, const CLI::ParseError& error,
                const std::vector<std::string>& words) {
  const std::vector<CLI::App*> chosen = ram.get_subcommands();
  const std::string verb = chosen.empty() ? "" : chosen.front()->get_name();
  if (const std::string wrong = explain_address_flags(ram, words); !wrong.empty()) {
    return fail(kWrongUsage, verb, wrong);
  }
  if (error.get_exit_code() != 0) return fail(kWrongUsage, verb, explain_usage_error(ram, error));
  std::ostringstream answer;
  ram.exit(error, answer, answer);
  return finish(verb, answer.str());
}

// Subcommands of other tools, and what to use instead.
struct Alternative {
  std::string_view words;  // each between spaces
  std::string_view advice;
};
constexpr Alternative kAlternatives[] = {
    {" start run server ", "to run a node, write ram serve"},
    {" stop shutdown restart ",
     "to stop a node, send it SIGTERM (Ctrl-C, or systemctl stop ram); to remove it from its "
     "cluster, write ram leave ADDRESS"},
    {" backup save export ", "to back up the data, write ram dump --output FILE"},
    {" restore import ",
     "to start a new cluster from a backup, write ram serve --bootstrap-from FILE; to add a "
     "backup to a running cluster, write ram load FILE"},
    {" get set put del keys ping cli ",
     "use any Redis client for the data, as in redis-cli -p 6379 get KEY"},
};

std::string advise_subcommand(const std::string& word, const std::vector<std::string>& names) {
  const std::string wanted = " " + to_lower(word) + " ";
  for (const Alternative& alternative : kAlternatives) {
    if (alternative.words.find(wanted) != std::string_view::npos) {
      return std::string(alternative.advice);
    }
  }
  const std::string meant = nearest(word, names);
  return meant.empty() ? "ram --help lists them" : "write ram " + meant;
}

// Replaces the former names of flags, also in the form --NAME=VALUE.
void rename_flags(std::string_view subcommand, std::vector<std::string>& words) {
  for (std::string& word : words) {
    if (word == "--") return;
    if (!word.starts_with("--")) continue;
    const std::string name = word.substr(0, word.find('=')).substr(2);
    word.replace(2, name.size(), present_name(subcommand, name));
  }
}

int run(int argc, char** argv) {
  CLI::App ram(kAbout, "ram");
  ram.footer(kExamples);
  ram.require_subcommand(1);
  ram.set_version_flag("-v,--version", name_and_version());
  const std::vector<Verb> verbs = {
      add_serve(ram), add_status(ram),  add_leave(ram),  add_evict(ram), add_transfer(ram),
      add_raise(ram), add_recover(ram), add_dump(ram),   add_load(ram),  add_shard(ram),
      add_watch(ram), add_bench(ram),   add_version(ram)};

  // `ram help [SUBCOMMAND]` is `ram [SUBCOMMAND] --help`.
  std::string help_flag = "--help";
  if (argc > 1 && std::string_view(argv[1]) == "help") {
    const bool has_topic = argc > 2 && std::string_view(argv[2]) != "help";
    if (has_topic) argv[1] = argv[2];
    argc = has_topic ? 3 : 2;
    argv[argc - 1] = help_flag.data();
  }
  // CLI11 would say that a verb is missing.
  const std::string word = argc > 1 ? argv[1] : "--help";
  std::vector<std::string> names;
  for (const Verb& verb : verbs) names.push_back(verb.app->get_name());
  if (!word.starts_with('-') && std::ranges::find(names, word) == names.end()) {
    return fail(kWrongUsage, "",
                "'" + word + "' is not a subcommand; " + advise_subcommand(word, names));
  }
  if (word == "serve") preset_log_format({argv, static_cast<size_t>(argc)});
  std::vector<std::string> words(argv + 1, argv + argc);
  rename_flags(word, words);
  // CLI11 reports by exceptions; they end here.
  try {
    ram.parse(std::vector<std::string>(words.rbegin(), words.rend()));  // it takes them reversed
  } catch (const CLI::ParseError& error) {
    return end_parsing(ram, error, words);
  }
  for (const Verb& verb : verbs) {
    if (verb.app->parsed()) return verb.run();
  }
  return kWrongUsage;
}

}  // namespace

}  // namespace ram::cli

int main(int argc, char** argv) {
  ram::keep_standard_descriptors();
  return ram::cli::run(argc, argv);
}
