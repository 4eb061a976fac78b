#include "sim/sim_machine.h"

#include <chrono>
#include <utility>

#include "base/check.h"
#include "base/hex.h"

namespace ram::sim {

Duration draw_uptime(Random& random) {
  return Duration(static_cast<int64_t>(1 + random.below(uint64_t{1} << random.between(30, 57))));
}

SimMachine::SimMachine(World& world, std::string name, MachineKind kind, Duration uptime,
                       std::string boot_id)
    : world_(world),
      name_(std::move(name)),
      kind_(kind),
      boot_id_(std::move(boot_id)),
      clock_(world, Instant(uptime)) {}

void SimMachine::add_process(size_t place, std::function<void()> on_resume) {
  processes_[place] = std::move(on_resume);
}

void SimMachine::remove_process(size_t place) {
  processes_.erase(place);
  if (processes_.empty()) resume();
}

void SimMachine::pause(Duration span) {
  if (std::exchange(is_paused_, true)) return;
  if (!kind_.counts_pauses()) {
    clock_device_.change_marker();
    clock_.stop();
  }
  world_.after(span, [this, pause = ++pauses_] {
    if (pause == pauses_) resume();
  });
}

void SimMachine::resume() {
  if (!std::exchange(is_paused_, false)) return;
  if (clock_.is_stopped()) ++missed_pauses_;
  clock_.resume();
  for (const auto& [place, on_resume] : processes_) on_resume();
}

void SimMachine::reboot() {
  RAM_CHECK(!has_processes());
  clock_.reboot(std::chrono::seconds(1));
  if (!boot_id_.empty()) boot_id_ = hex_of(world_.stream(boot_id_ + name_).next());
}

}  // namespace ram::sim
