#include "cli/common/usage_error.h"

#include <algorithm>
#include <optional>

#include "base/ascii.h"
#include "base/typed_address.h"
#include "cli/common/flags.h"
#include "options/option_text.h"
#include "options/spelling.h"

namespace ram::cli {
namespace {

// As in "ram shard split".
std::string typed_command(const CLI::App& app) {
  const CLI::App* const parent = app.get_parent();
  return (parent == nullptr ? "" : typed_command(*parent) + " ") + app.get_name();
}

const CLI::App& innermost_command(const CLI::App& app) {
  return app.get_subcommands().empty() ? app : innermost_command(*app.get_subcommands().front());
}

std::vector<std::string> flags_of(const CLI::App& app) {
  std::vector<std::string> flags;
  for (const CLI::Option* option : app.get_options()) {
    for (const std::string& name : option->get_lnames()) flags.push_back("--" + name);
  }
  return flags;
}

// How `app` takes the address of a node. Empty if it takes none.
std::string address_advice(const CLI::App& app, const std::string& address) {
  if (app.get_name() == "version") return "";
  if (app.get_name() == "serve") return "write --listen " + address;
  std::string command = typed_command(app);
  if (!app.get_subcommands({}).empty()) command += " SUBCOMMAND";
  for (const CLI::Option* option : app.get_options()) {
    if (option->get_positional() && option->get_required()) {
      command += " " + to_upper(option->get_name());
    }
  }
  return "write " + command + " " + address;
}

// The value of a flag in any of the forms "-p 1", "-p1", "--port 1" and "--port=1". It is empty if
// the flag has none.
std::optional<std::string> value_of_flag(const std::vector<std::string>& words,
                                         const std::string& short_flag,
                                         const std::string& long_flag, std::string& found) {
  for (auto word = words.begin(); word != words.end() && *word != "--"; ++word) {
    const bool is_short = word->starts_with(short_flag) && *word != "-help";
    if (!is_short && *word != long_flag && !word->starts_with(long_flag + "=")) continue;
    found = is_short ? short_flag : long_flag;
    if (*word != found) return word->substr(found.size() + (is_short ? 0 : 1));
    return word + 1 == words.end() || word[1].starts_with('-') ? "" : word[1];
  }
  return std::nullopt;
}

// Returns advice for `flag`, which `app` does not have; empty if there is none. `value` is the word
// after the flag.
std::string instead_of(const std::string& flag, const std::string& value, const CLI::App& app) {
  if (const std::optional<Meant> meant = meant_by(flag, value)) {
    const std::string option = "--" + std::string(meant->option);
    if (app.get_option_no_throw(option) != nullptr) {
      // Most of Redis' eviction policies would only lead to the next error.
      if (meant->option == "when-full" && !value.empty()) {
        ServeOptions ignored;
        const std::string wrong = read_option(*find_option(meant->option), value, ignored);
        if (!wrong.empty()) return "it is " + option + ", but " + wrong;
      }
      return "write " + option + (meant->value.empty() ? "" : " " + meant->value);
    }
    if (meant->option == "listen") return address_advice(app, meant->value);
  }
  if (flag == "--tls") {  // of redis-cli
    return app.get_name() == "serve" ? "write --tls-listen HOST:PORT" : "write --tls-ca FILE";
  }
  if (flag == "-t" && app.get_name() == "bench") return "name a workload, as in ram bench get";
  const std::string_view why = why_no_option(flag);
  if (!why.empty() && app.get_name() == "serve") return std::string(why);
  const std::string near = nearest(flag, flags_of(app));
  return near.empty() ? "" : "write " + near;
}

// `word` is no flag, and no flag or positional argument took it.
std::string explain_extra_word(const std::string& word, const CLI::App& app) {
  if (app.get_name() == "shard") return "'" + word + "' is not a subcommand";
  const CLI::Option* const join = app.get_option_no_throw("--join");
  if (join == nullptr) {
    std::string what = "'" + word + "' is one word too many";
    if (app.get_option_no_throw("--output") != nullptr) return what + "; write --output " + word;
    if (app.get_option_no_throw("--to") != nullptr)
      return what + "; write --to before a node's name";
    if (app.get_name() == "leave") return what + "; write only the client address of the node";
    return what;
  }
  const std::string what = "'" + word + "' belongs to no flag; ";
  if (word.ends_with(".toml") || word.ends_with(".conf") || word.find('/') != std::string::npos) {
    return what + "for a configuration file, write --config " + shell_word(word);
  }
  if (word == "yes" || word == "no" || word == "true" || word == "false") {
    return what + "write a switch alone to turn it on, and as --SWITCH=false to turn it off";
  }
  if (word.find(':') == std::string::npos)
    return what + "put quotes around a value that has spaces";
  if (join->count() == 0) return what + "write --listen or --join before an address";
  return what + "put commas, and no spaces, between the addresses of --join";
}

// `words`, not empty, are those that `app` could not parse.
std::string explain_unknown(const std::vector<std::string>& words, const CLI::App& app) {
  const auto flag =
      std::ranges::find_if(words, [](const auto& word) { return word.starts_with('-'); });
  if (flag == words.end()) return explain_extra_word(words.front(), app);
  const size_t equals = flag->find('=');
  const std::string name = flag->substr(0, equals);
  std::string value;
  if (equals != std::string::npos) {
    value = flag->substr(equals + 1);
  } else if (flag + 1 != words.end()) {
    value = *(flag + 1);
  } else if (const CLI::Option* address = app.get_option_no_throw("address");
             address != nullptr && address->count() > 0) {
    value = address->results().front();  // the value was parsed as the address
  }
  const std::string instead = instead_of(name, value, app);
  std::string what = name + ": there is no such flag";
  if (instead.empty()) return what;
  return what + "; " + instead + " (" + typed_command(app) + " --help lists all)";
}

bool is(const CLI::Error& error, CLI::ExitCodes kind) {
  return error.get_exit_code() == static_cast<int>(kind);
}

}  // namespace

std::string explain_address_flags(const CLI::App& ram, const std::vector<std::string>& words) {
  if (words.empty() || words.back() == "-h" || std::ranges::count(words, "--help") > 0) return "";
  std::string flag;
  const std::optional<std::string> port = value_of_flag(words, "-p", "--port", flag);
  std::optional<std::string> host = value_of_flag(words, "-h", "--host", flag);
  if (flag.empty()) return "";
  const CLI::App& app = innermost_command(ram);
  const std::string help = typed_command(app) + " --help";
  const bool is_subcommand =
      host && !ram.get_subcommands().empty() &&
      (*host == ram.get_subcommands().front()->get_name() || *host == app.get_name());
  if (host == "" || is_subcommand) host.reset();
  const bool has_port =
      port && !port->empty() && port->find_first_not_of("0123456789") == std::string::npos;
  if (!host && !has_port && flag != "--host") {
    return flag == "-h" ? "-h: it prints the help only as the last word; write " + help : "";
  }
  if (const std::string odd = advice_for_lookalike(host.value_or("")); !odd.empty()) {
    return flag + ": the host" + odd;
  }
  const std::string advice = address_advice(
      app, normalize_typed_address(host.value_or("127.0.0.1"), has_port ? *port : "6379"));
  if (advice.empty())
    return flag + ": this subcommand takes no address; " + help + " shows the usage";
  return flag + ": the host and the port are one argument; keep your other options, and " + advice;
}

std::string explain_usage_error(const CLI::App& ram, const CLI::Error& error) {
  const std::vector<CLI::App*> chosen = ram.get_subcommands();
  const CLI::App& app = innermost_command(ram);
  const std::vector<std::string> unknown = app.remaining();
  std::string what = error.what();
  if (!unknown.empty()) {
    what = explain_unknown(unknown, app);
  } else if (is(error, CLI::ExitCodes::ArgumentMismatch)) {
    const bool missing = what.ends_with("missing");
    what = what.substr(0, what.find(": ")) +
           (missing ? ": its value is missing" : ": it is given more than once; write it once");
  } else if (is(error, CLI::ExitCodes::RequiredError) && chosen.empty()) {
    what = "a subcommand is missing";
  }
  std::ranges::replace(what, '\n', ' ');
  // A line that has its own advice needs no pointer to --help.
  if (what.find("; ") != std::string::npos) return what;
  return what + "; " + typed_command(app) + " --help shows the usage";
}

}  // namespace ram::cli
