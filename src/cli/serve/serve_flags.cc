#include "cli/serve/serve_flags.h"

#include <string>

#include "cli/common/flags.h"
#include "options/option_text.h"
#include "resp/session/options.h"

namespace ram::cli {
namespace {

constexpr const char* kExamples =
    "A cluster of three nodes, each in its own terminal:\n"
    "  ram serve --name n1 --listen 127.0.0.1:6371 --cluster-listen 127.0.0.1:7371 \\\n"
    "            --join 127.0.0.1:7371,127.0.0.1:7372,127.0.0.1:7373\n"
    "  ram serve --name n2 --listen 127.0.0.1:6372 --cluster-listen 127.0.0.1:7372 \\\n"
    "            --join 127.0.0.1:7371,127.0.0.1:7372,127.0.0.1:7373\n"
    "  ram serve --name n3 --listen 127.0.0.1:6373 --cluster-listen 127.0.0.1:7373 \\\n"
    "            --join 127.0.0.1:7371,127.0.0.1:7372,127.0.0.1:7373\n"
    "The same command restarts a node. To try the cluster:\n"
    "  redis-cli -p 6371 set color green\n"
    "  redis-cli -p 6373 get color\n"
    "  ram status 127.0.0.1:6371\n\n"
    "A fourth node joins through any running node:\n"
    "  ram serve --name n4 --listen 127.0.0.1:6374 --cluster-listen 127.0.0.1:7374 \\\n"
    "            --join 127.0.0.1:7371";

void add(CLI::App& serve, const OptionRow& row, OptionSources& sources) {
  const std::string flag = "--" + std::string(row.name);
  const std::string help(row.help);
  const auto tell = [&row, &sources, flag](const std::string& typed) {
    return sources.set(row, typed, flag).ok();
  };
  CLI::Option* added = nullptr;
  if (std::holds_alternative<SwitchField>(row.field)) {
    const auto turn = [tell](int64_t on) { (void)tell(on > 0 ? "true" : "false"); };
    added = serve.add_flag_function(flag, turn, help);
  } else {
    const auto read = [tell](const CLI::results_t& words) {
      return tell(CLI::detail::join(words, " "));
    };
    added = serve.add_option(flag, read, help)->type_name(value_name(row));
    ServeOptions defaults;
    defaults.request_timeout = resp::kClientPatience;  // what Redis clients get
    added->default_str(option_text(row, defaults));
  }
  added->check([&row](const std::string& word) {
    ServeOptions unused;
    const std::string missing = check_is_no_flag(word);
    return missing.empty() ? read_option(row, word, unused) : missing;
  });
  // However often it is given.
  if (takes_list(row)) {
    added->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  }
  if (!row.group.empty()) added->group(std::string(row.group));
}

}  // namespace

void add_serve_flags(CLI::App& serve, OptionSources& sources) {
  for (const OptionRow& row : option_table()) add(serve, row, sources);
  serve.footer(kExamples);
}

}  // namespace ram::cli
