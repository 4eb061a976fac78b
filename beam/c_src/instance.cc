#include "beam/c_src/instance.h"

#include <forward_list>
#include <mutex>
#include <thread>
#include <utility>

#include "api/server_port.h"

namespace ram::beam {
namespace {

struct alignas(64) PinCounter {
  std::atomic<uint32_t> pins{0};
};

// One counter for each of the VM's threads that has made a call. Never destroyed, like the node.
struct PinCounters {
  std::mutex mutex;
  std::forward_list<PinCounter> all;
};

PinCounters& pin_counters() {
  static auto* const counters = new PinCounters;
  return *counters;
}

// Never destroyed at exit: the VM may halt while other schedulers still use it.
std::atomic<Node*> current_node{nullptr};
std::atomic<uint32_t> starts{0};
std::mutex life_mutex;  // serializes start and stop

std::atomic<uint32_t>& pins_of_this_thread() {
  thread_local PinCounter* counter = nullptr;
  if (PinCounter* const known = counter) return known->pins;
  const std::lock_guard lock(pin_counters().mutex);
  counter = &pin_counters().all.emplace_front();
  return counter->pins;
}

void wait_until_unpinned() {
  const std::lock_guard lock(pin_counters().mutex);
  for (const PinCounter& counter : pin_counters().all) {
    while (counter.pins.load() != 0) std::this_thread::yield();
  }
}

}  // namespace

// Sequentially consistent, like stop_node(): either this sees no node, or that sees the pin.
PinnedNode::PinnedNode() : pins_(pins_of_this_thread()) {
  pins_.fetch_add(1);
  node_ = current_node.load();
}

PinnedNode::~PinnedNode() {
  // relaxed: only this thread writes the counter.
  pins_.store(pins_.load(std::memory_order_relaxed) - 1, std::memory_order_release);
}

uint64_t epoch_of(const Node& node) {
  return uint64_t{starts.load()} << 32 | node.place().cluster;
}

Status start_node(NodeOptions options) {
  const std::lock_guard lock(life_mutex);
  if (current_node.load() != nullptr) return Status::invalid("the node is already running");
  // Unlike Node::start(), this names flags in its errors, which ram_wording turns into settings.
  Result<std::unique_ptr<Node>> started = start_shard_node(std::move(options), {});
  if (!started.ok()) return started.status();
  ++starts;
  current_node.store(started->release());
  return {};
}

Status stop_node(bool leaves) {
  const std::lock_guard lock(life_mutex);
  const std::unique_ptr<Node> node(current_node.load());
  if (node == nullptr) return {};
  // First, because the node answers reads while it leaves.
  Status left = leaves ? leave_unasked(*node) : node->stop();
  current_node.store(nullptr);
  wait_until_unpinned();
  return left;
}

}  // namespace ram::beam
