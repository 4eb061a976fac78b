#include "cli/serve/live_options.h"

#include <algorithm>
#include <string_view>

#include "api/server_port.h"
#include "cli/common/renamed_flags.h"
#include "cli/serve/log_lines.h"
#include "cli/serve/machine_limits.h"
#include "options/option_text.h"
#include "resp/session/options.h"

namespace ram::cli {
namespace {

// An option that may change while the node runs, and the function that applies it.
struct Live {
  std::string_view option;
  void (*apply)(const ServeOptions& options, resp::FrontOptions& front);
};

constexpr Live kLive[] = {
    {"log-level",
     [](const ServeOptions& options, resp::FrontOptions&) { set_log_level(options.log_from); }},
    {"max-clients", [](const ServeOptions& options,
                       resp::FrontOptions& front) { front.clients_max = options.clients_max; }},
    {"request-timeout",
     [](const ServeOptions& options, resp::FrontOptions& front) {
       front.request_timeout = options.request_timeout;
       front.script_timeout = options.script_limit;
     }},
    {"script-timeout",
     [](const ServeOptions& options, resp::FrontOptions& front) {
       front.script_timeout = options.script_limit;
     }},
};

std::string why_not_live(const std::string& name) {
  constexpr std::string_view kFixed[] = {"failover-after", "owner-timeout", "max-voters", "leases",
                                         "clock-drift"};
  if (std::ranges::count(kFixed, name) == 0) {
    return "it cannot be changed at run time; restart the node with --" +
           std::string(present_name("serve", name));
  }
  return "it cannot be changed at run time or by a plain restart, because it belongs to the "
         "cluster; see 'Options that are fixed at bootstrap' in docs/operating/deploy.md";
}

}  // namespace

std::vector<std::pair<std::string, std::string>> LiveOptions::all(const Node& node) const {
  ServeOptions in_effect = options_;
  copy_fixed_options(node, in_effect);
  std::vector<std::pair<std::string, std::string>> texts;
  for (const OptionRow& row : option_table()) {
    texts.emplace_back(row.name, option_text(row, in_effect));
  }
  for (const RenamedFlag& flag : kRenamedFlags) {
    const OptionRow* const row = find_option(flag.name);
    if (row != nullptr) texts.emplace_back(flag.former, option_text(*row, in_effect));
  }
  return texts;
}

std::string LiveOptions::ignored() const {
  if (!is_bootstrap_file_unused_) return "";
  return "ignoring --bootstrap-from: the cluster already has data; drop the flag at the next "
         "start, or "
         "to restore the dump, stop all nodes and start them with empty data directories or none";
}

Status LiveOptions::change(const std::map<std::string, std::string>& values,
                           resp::FrontOptions& front) {
  ServeOptions changed = options_;
  for (const auto& [name, value] : values) {
    const bool live = std::ranges::find(kLive, name, &Live::option) != std::end(kLive);
    const std::string wrong =
        live ? read_option(*find_option(name), value, changed) : why_not_live(name);
    if (!wrong.empty()) return Status::invalid(std::string(name).append(": ").append(wrong));
  }
  if (values.contains("script-timeout")) changed.script_timeout = changed.script_limit;
  if (values.contains("request-timeout")) {
    changed.script_limit = changed.script_timeout.value_or(changed.request_timeout);
  }
  if (Status bad = check_ranges(changed); !bad.ok()) return bad;
  if (values.contains("max-clients")) {
    const Status room =
        make_room_for_clients(changed.clients_max, std::max<size_t>(changed.io_threads, 1));
    if (!room.ok()) return Status::invalid("max-clients: " + room.message());
  }
  for (const Live& live : kLive) {
    if (values.contains(std::string(live.option))) live.apply(changed, front);
  }
  options_ = std::move(changed);
  return {};
}

}  // namespace ram::cli
