// The `ram` binary: reads the command line and runs the verb that it names.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "base/own_descriptors.h"
#include "cli/common/output.h"
#include "cli/common/usage_error.h"
#include "cli/common/verb.h"
#include "cli/serve/log_lines.h"
#include "options/spelling.h"
#include "ram/version.h"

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

int run(int argc, char** argv) {
  CLI::App ram(kAbout, "ram");
  ram.footer(kExamples);
  ram.require_subcommand(1);
  ram.set_version_flag("-v,--version", "ram " + std::string(kVersion));
  const std::vector<Verb> verbs = {add_serve(ram),   add_status(ram),   add_leave(ram),
                                   add_evict(ram),   add_transfer(ram), add_raise(ram),
                                   add_recover(ram), add_dump(ram),     add_load(ram),
                                   add_shard(ram),   add_bench(ram),    add_version(ram)};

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
    const std::string meant = nearest(word, names);
    return fail(kWrongUsage, "",
                "'" + word + "' is not a subcommand; " +
                    (meant.empty() ? "ram --help lists them" : "write ram " + meant));
  }
  if (word == "serve") preset_log_format({argv, static_cast<size_t>(argc)});
  // CLI11 reports by exceptions; they end here.
  try {
    ram.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return end_parsing(ram, error, {argv + 1, argv + argc});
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
