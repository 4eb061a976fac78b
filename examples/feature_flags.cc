// Feature flags in the memory of every process that asks for them.
//
// Each process of a fleet embeds a node; flipping a flag in one of them is seen by all. Run it
// alone, or as several processes (example.h).

#include <algorithm>
#include <cstdio>
#include <functional>
#include <string>

#include "examples/example.h"
#include "ram/ram.h"

namespace {

// True in `percent` of all cases, and always the same for one user.
bool is_in_rollout(const std::string& user, int percent) {
  return static_cast<int>(std::hash<std::string>()(user) % 100) < percent;
}

// Absent flags are off. A flag holds the percentage of users that have it.
ram::Result<bool> is_enabled(const ram::Table& flags, const std::string& flag,
                             const std::string& user) {
  const auto percent = flags.get(flag);
  if (!percent.ok()) return percent.status();
  return percent->has_value() && is_in_rollout(user, std::stoi(**percent));
}

}  // namespace

int main(int argc, char** argv) {
  const auto started = example::join(argc, argv);
  if (!started.ok()) return example::fail(started.status());
  ram::Node& node = **started;

  // Whoever is first sets the flags up; all others find them.
  ram::Table flags = node.table("flags");
  if (const auto made = flags.insert("new-checkout", "0"); !made.ok())
    return example::fail(made.status());

  // Roll it out a little further: nobody's step is lost, whoever else does the same just now.
  const auto percent = flags.update("new-checkout", "0", [](std::string_view value) {
    return std::to_string(std::min(100, std::stoi(std::string(value)) + 50));
  });
  if (!percent.ok()) return example::fail(percent.status());
  std::printf("new-checkout is on for %s %% of the users\n", percent->c_str());

  for (const char* user : {"alice", "bob", "carol"}) {
    const ram::Result<bool> enabled = is_enabled(flags, "new-checkout", user);
    if (!enabled.ok()) return example::fail(enabled.status());
    std::printf("  %s: %s\n", user, *enabled ? "new checkout" : "old checkout");
  }
  return 0;
}
