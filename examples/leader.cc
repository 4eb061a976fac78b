// Leader election: one process leads, and all know which. Run several (example.h), and kill or
// pause the leader: another takes over.

#include <cstdio>
#include <optional>
#include <string>

#include "examples/example.h"
#include "ram/ram.h"

int main(int argc, char** argv) {
  const example::CtrlC ctrl_c;
  const auto started = example::join(argc, argv, ctrl_c.token());
  if (!started.ok()) return example::fail(started.status());
  ram::Node& node = **started;

  const ram::Election election(node.table("elections"), "scheduler");
  const auto observer = election.observe([](const std::optional<ram::Entry>& leader) {
    std::printf("the leader is %s\n", leader ? leader->value.c_str() : "nobody");
  });
  if (!observer.ok()) return example::fail(observer.status());

  for (;;) {
    const ram::Result<ram::Lock> term = election.campaign(node.name(), {.stop = ctrl_c.token()});
    if (!term.ok()) return ctrl_c.token().stop_requested() ? 0 : example::fail(term.status());
    std::printf("leading with token %s\n", std::to_string(term->fencing_token()).c_str());
    // A real leader would work here, until a stop is requested on term->lost().
    if (term->wait_until_lost({.stop = ctrl_c.token()})) std::puts("lost the leadership");
  }
}
