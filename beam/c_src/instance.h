// The one node of this VM. It lives in a static, not in a resource, so it survives the crash of
// any process and a purge of the module.
//
// Thread-safe. A call pins the node with a counter of its own thread, so readers on different
// schedulers share no cache line.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "beam/c_src/call.h"
#include "ram/node.h"

namespace ram::beam {

// Keeps the node alive, if there is one, until the end of the scope.
class PinnedNode {
 public:
  PinnedNode();
  ~PinnedNode();
  PinnedNode(const PinnedNode&) = delete;
  PinnedNode& operator=(const PinnedNode&) = delete;

  explicit operator bool() const { return node_ != nullptr; }
  Node& operator*() const { return *node_; }
  Node* operator->() const { return node_; }

 private:
  std::atomic<uint32_t>& pins_;
  Node* node_ = nullptr;
};

// Revisions can be compared only within one epoch. It changes when the node is started, and when it
// enters another cluster, as after a recovery. Never 0. Requires that the node is pinned.
uint64_t epoch_of(const Node& node);

// The setting test_isolation. A read finds it here in a tenth of the time that Erlang needs.
inline std::atomic<bool> isolates_tests{false};

// Both block, so call them only on dirty schedulers.
Status start_node(NodeOptions options);
Status stop_node(bool leaves);  // by Node::leave(), or else by Node::stop()

// Calls start(node, reply), or replies `stopped` if there is no node.
template <class Start>
Term ask_node(ErlNifEnv* env, Term ref, Start start) {
  const Reply reply(env, ref);
  const PinnedNode node;
  node ? start(*node, reply) : reply.send(atoms.stopped);
  return atoms.ok;
}

}  // namespace ram::beam
