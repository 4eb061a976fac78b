#include "resp/registry/command_help.h"

#include <string>
#include <vector>

#include "base/ascii.h"

namespace ram::resp {

void command_help(ControlCall& call, Reply& reply) {
  const Command& container = *find_command(call.words.first(1));
  const std::string name = to_upper(container.name);
  std::vector<std::string> lines{name +
                                 " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"};
  for_each_subcommand(container, [&](const Command& row) {
    std::string line = to_upper(row.name.substr(name.size() + 1));
    if (!row.syntax.empty()) line.append(" ").append(row.syntax);
    lines.push_back(std::move(line));
    lines.push_back("    " + std::string(row.summary));
  });
  reply.array(lines.size());
  for (const std::string& line : lines) reply.simple(line);
}

}  // namespace ram::resp
