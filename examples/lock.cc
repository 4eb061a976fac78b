// Processes take turns to change an account, under a lock. Run several (example.h), and kill one
// while it holds the lock: the others go on, and no deposit is lost.

#include <chrono>
#include <cstdio>
#include <string>
#include <thread>

#include "examples/example.h"
#include "ram/ram.h"

using namespace std::chrono_literals;

namespace {

ram::Status deposit(ram::Node& node, const ram::Lock& lock) {
  const ram::Table accounts = node.table("accounts");
  const auto before = accounts.get("balance");
  if (!before.ok()) return before.status();
  std::this_thread::sleep_for(100ms);  // slow work, which is why this is no transaction
  const std::string balance = std::to_string(std::stoll(before->value_or("0")) + 1);

  // This process may have been paused for so long that another has the lock. Then the batch fails.
  const auto done = node.commit(lock.batch().put(accounts, "balance", balance));
  if (!done.ok()) return done.status();
  std::puts(done->outcome == ram::Outcome::kApplied ? ("balance " + balance).c_str()
                                                    : "lost the lock");
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  const example::CtrlC ctrl_c;
  const auto started = example::join(argc, argv, ctrl_c.token());
  if (!started.ok()) return example::fail(started.status());
  ram::Node& node = **started;

  for (;; std::this_thread::sleep_for(100ms)) {
    const ram::Result<ram::Lock> lock =
        ram::Lock::acquire(node.table("locks"), "account", node.name(), {.stop = ctrl_c.token()});
    if (!lock.ok()) return ctrl_c.token().stop_requested() ? 0 : example::fail(lock.status());
    std::printf("locked with token %s\n", std::to_string(lock->fencing_token()).c_str());
    if (const ram::Status done = deposit(node, *lock); !done.ok()) example::fail(done);
  }
}
