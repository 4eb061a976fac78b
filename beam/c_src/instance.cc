#include "beam/c_src/instance.h"

#include <array>
#include <mutex>
#include <thread>
#include <utility>

namespace ram::beam {
namespace {

struct alignas(64) PinCounter {
  std::atomic<uint32_t> pins{0};
};

// Threads beyond this many share counters, which is only slower.
std::array<PinCounter, 256> pin_counters;
std::atomic<size_t> threads_seen{0};

// Never destroyed at exit: the VM may halt while other schedulers still use it.
std::atomic<Node*> current_node{nullptr};
std::mutex life_mutex;  // serializes start and stop

std::atomic<uint32_t>& pins_of_this_thread() {
  thread_local PinCounter* counter = nullptr;
  if (counter == nullptr) counter = &pin_counters[threads_seen++ % pin_counters.size()];
  return counter->pins;
}

}  // namespace

// Sequentially consistent, like stop_node(): either this sees no node, or that sees the pin.
PinnedNode::PinnedNode() : pins_(pins_of_this_thread()) {
  pins_.fetch_add(1);
  node_ = current_node.load();
}

PinnedNode::~PinnedNode() {
  pins_.fetch_sub(1, std::memory_order_release);
}

Status start_node(NodeOptions options) {
  const std::lock_guard lock(life_mutex);
  if (current_node.load() != nullptr) return Status::invalid("the node is already running");
  Result<std::unique_ptr<Node>> started = Node::start(std::move(options));
  if (!started.ok()) return started.status();
  current_node.store(started->release());
  return {};
}

Status stop_node() {
  const std::lock_guard lock(life_mutex);
  const std::unique_ptr<Node> node(current_node.load());
  if (node == nullptr) return {};
  // First, because the node answers reads while it leaves.
  Status left = node->stop();
  current_node.store(nullptr);
  for (const PinCounter& counter : pin_counters) {
    while (counter.pins.load() != 0) std::this_thread::yield();
  }
  return left;
}

}  // namespace ram::beam
