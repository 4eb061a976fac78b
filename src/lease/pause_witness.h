// Tells what guards this node against a pause of its machine, and whether a device shows such a
// pause (docs/internals/read-leases.md, section 7). A guest's own clocks can miss it.
//
// Two kinds of device are up to date before the machine runs again:
//
//   a marker       a number that the hypervisor changes at a migration or a restore
//   a host clock   which moves against our clock in every pause that ours misses
//
// The node is *calm* while both show what the loop saw at its last look.
//
// The loop writes, and any thread reads.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/function_ref.h"

namespace ram::lease {

// Thread-safe.
class HostClock {
 public:
  // The host's time, between two readings of this machine's raw clock.
  struct Reading {
    Duration before, host, after;
  };

  virtual ~HostClock() = default;
  // Empty: the device has failed.
  virtual std::optional<Reading> read() const = 0;
};

// What a node knows about the pauses of its machine, whatever its cluster.
enum class Evidence : uint8_t {
  kNone,
  kSteady,  // the machine is never paused
  kNamed,   // the operator says that the devices show every pause
  kFound,   // the devices, if there are any, show every pause that this platform's clock misses
};

// What lets a node hold and grant leases.
enum class Guard : uint8_t { kNone, kSteady, kOneKernel, kDevice };

struct PauseDevices {
  const std::atomic<uint64_t>* marker = nullptr;  // may be null
  const HostClock* host_clock = nullptr;          // may be null
  Evidence evidence = Evidence::kNone;
  std::string description = {};  // of the devices, or of why none is needed
  std::string cure = {};         // what would guard this node while `evidence` is kNone
};

// What a look has found.
struct Pause {
  bool is_certain = true;  // false: the host clock was unreadable, at this look or the last one
  Duration missed{};       // by our clock; zero if that is unknown
};

class PauseWitness {
 public:
  // After this many looks in a row that find a pause, the device is unreliable. It stays so until
  // no look has found one for kCalmMin.
  static constexpr int kPausesInARowMax = 10;
  static constexpr Duration kCalmMin = std::chrono::minutes(1);

  // ---- any thread ----

  // Whether a lease depends on a device now.
  // acquire: pairs with adopt(), so a lease of the former guard is seen to be void.
  bool is_watching() const { return is_watching_.load(std::memory_order_acquire); }
  // True: there was no pause since the last look. Load the lease after this call, so that a lease
  // which that look has voided is not seen.
  bool is_calm() const { return !is_watching() || (marker_agrees() && host_clock_agrees()); }
  // All the time that our clock has missed by the host's clock, including since the last look.
  Duration missed_until_now() const;
  const PauseDevices& devices() const { return devices_; }

  // ---- the loop ----

  // Requires: no reader has begun, and the devices outlive this object.
  void attach(PauseDevices devices);
  void set_evidence(Evidence evidence) { devices_.evidence = evidence; }
  // The rate of the host clock may differ from ours by this fraction.
  void allow_slew(double share) { share_.store(share, std::memory_order_relaxed); }
  // The first guard that applies. `is_one_kernel`: all members run on this node's kernel.
  Guard guard(bool is_one_kernel) const;
  // Only under Guard::kDevice does anybody learn of a pause. Requires: no lease of the former guard
  // is valid.
  void adopt(Guard guard);
  // About once a heartbeat. After a pause it calls `void_leases`, and only then is calm again.
  void look(Instant now, FunctionRef<void(const Pause&)> void_leases);
  bool is_unreliable() const { return is_unreliable_; }
  // The sum of Pause::missed over all finished looks.
  Duration missed() const { return missed_; }

 private:
  // The host clock minus our raw clock, and our raw clock then.
  struct Sample {
    Duration offset, at;
  };

  bool marker_agrees() const {
    // acquire: pairs with publish(), so the lease is loaded later, and is seen to be void.
    return devices_.marker == nullptr || devices_.marker->load(std::memory_order_acquire) ==
                                             seen_marker_.load(std::memory_order_acquire);
  }
  bool host_clock_agrees() const;
  std::optional<Sample> sample() const;
  // Returns with the lock held, and with `latest_` from a reading that began during this call.
  std::unique_lock<std::mutex> take_fresh_sample() const;
  bool is_near(const Sample& seen, const Sample& current) const;
  void judge_device(Instant now, bool has_paused);
  void publish(uint64_t marker, const std::optional<Sample>& host, Duration missed);
  bool has_device() const { return devices_.marker != nullptr || devices_.host_clock != nullptr; }

  std::atomic<bool> is_watching_{false};
  std::atomic<uint64_t> seen_marker_{0};
  PauseDevices devices_;
  std::atomic<double> share_{0};
  int pauses_in_a_row_ = 0;
  bool is_unreliable_ = false;
  Instant last_pause_{};

  // KVM's driver has one spin lock for the whole machine. So one thread reads the host's clock at a
  // time, and those that arrive meanwhile share the next reading.
  mutable std::mutex host_mutex_;
  mutable std::atomic<uint64_t> samples_begun_{0};
  // Written under host_mutex_; the last two only by the loop.
  mutable std::optional<Sample> latest_;
  std::optional<Sample> seen_;  // at the last look
  Duration missed_{};
};

}  // namespace ram::lease
