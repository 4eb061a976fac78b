// A service registry, followed with a watch. Each process lists itself, and prints all instances
// whenever they change. Run several (example.h), and kill one: it disappears from the others'
// lists.

#include <unistd.h>

#include <cstdio>
#include <map>
#include <string>

#include "examples/example.h"
#include "ram/ram.h"

namespace {

using Instances = std::map<std::string, std::string>;

void print(const Instances& instances) {
  std::string line = "instances:";
  for (const auto& [key, value] : instances) line.append(" ").append(key).append("=").append(value);
  std::puts(line.c_str());
}

void apply_change(const ram::Change& change, Instances& instances) {
  if (change.cause == ram::Cause::kCleared) {
    instances.clear();
  } else if (change.value) {
    instances[std::string(change.key)] = *change.value;
  } else {
    instances.erase(std::string(change.key));
  }
}

}  // namespace

int main(int argc, char** argv) {
  const example::CtrlC ctrl_c;
  const auto started = example::join(argc, argv, ctrl_c.token());
  if (!started.ok()) return example::fail(started.status());
  ram::Node& node = **started;
  const ram::Table services = node.table("services");

  Instances instances;  // needs no mutex: the callbacks run one at a time
  ram::SnapshotListener listener;
  listener.on_snapshot = [&instances](const ram::Snapshot& snapshot) {
    instances = Instances(snapshot.begin(), snapshot.end());
    print(instances);
  };
  listener.on_change = [&instances](const ram::Change& change) {
    apply_change(change, instances);
    print(instances);
  };
  const ram::Result<ram::SnapshotWatch> watch = services.follow("mail/", listener);
  if (!watch.ok()) return example::fail(watch.status());

  // The entry is a lock on this instance's name, so it goes away with this process. After a
  // partition it is lost, and the loop registers again.
  for (;;) {
    const ram::Result<ram::Lock> entry = ram::Lock::acquire(
        services, "mail/" + node.name(), std::to_string(getpid()), {.stop = ctrl_c.token()});
    if (!entry.ok()) return ctrl_c.token().stop_requested() ? 0 : example::fail(entry.status());
    entry->wait_until_lost({.stop = ctrl_c.token()});
  }
}
