// Finds out what guards this node against a pause of its machine, and opens the devices that
// NodeOptions::clock_device asks for (docs/operating/virtual-machines.md).
//
// Immutable.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "lease/pause_witness.h"
#include "ram/status.h"
#include "runtime/machine_facts.h"

namespace ram::node {

class ClockDevice final : private lease::HostClock {
 public:
  // `setting` is "auto", "none" or a path. kInvalid: the path leads to no suitable device.
  static Result<std::unique_ptr<ClockDevice>> open(const std::string& setting);
  ClockDevice(const ClockDevice&) = delete;
  ClockDevice& operator=(const ClockDevice&) = delete;
  ~ClockDevice() override;

  // They are valid while this object lives.
  lease::PauseDevices devices() const;
  // It can change while the node runs, so this may read a file.
  lease::Evidence evidence() const;

 private:
  ClockDevice() = default;
  void find_devices(MachineKind machine);
  void add_default_vmclock();
  Status add(const std::string& path);
  Status check_host_clock() const;
  bool map_vmclock(int file, const std::string& path);
  std::optional<Reading> read() const override;

  void* page_ = nullptr;  // of vmclock
  std::string page_path_;
  int host_clock_ = -1;
  std::string host_clock_path_;
  lease::Evidence evidence_ = lease::Evidence::kNone;
  bool needs_tsc_ = false;  // its only device is vmclock, which shows no plain stop
  std::string why_not_needed_;
  std::string cure_;
};

}  // namespace ram::node
