// Pipelined blocking pops whose keys have data. They share one transaction, in which all of them
// pop or none does, so that no pop overtakes one that has to wait (session/request_group.h).
//
// The group is one of the node's blocking calls. So it cannot overtake other clients either, and
// its elements are pushed back after a disconnect. It never waits for an element.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/server_port.h"
#include "ram/blocking.h"
#include "resp/registry/calls.h"
#include "resp/session/request_group.h"

namespace ram::resp {

class PopGroup : public Consumer, public SingleTry {
 public:
  // On the connection's thread, once has_popped(). As in BlockingCommand.
  virtual std::vector<std::string> replies(Version version) const = 0;
  virtual bool has_lasting_effect() const = 0;
  // On the connection's thread, after it was served.
  bool has_popped() const { return !answers_.empty(); }
  const KeyWait& options() const { return options_; }

 protected:
  KeyWait options_{.keys = {}, .count = 0};  // no key twice
  Batch batch_;
  std::vector<Answer> answers_;  // the answers to batch_, if it was applied

 private:
  // The node calls start() only if the group could not pop at once.
  bool start(const Moment&) final { return is_late_ = true; }
  uint64_t available(const Moment&, std::string_view) const final { return UINT64_MAX; }
  Batch take(const Moment& moment, std::span<const std::string_view> keys) final;
  bool accept(BatchResult result) final;

  bool is_late_ = false;
};

// Blocks the connection of `call`, which is the first request of `group`, and defers its reply.
void pop_together(ControlCall& call, std::shared_ptr<RequestGroup> group,
                  const std::shared_ptr<PopGroup>& pops);

}  // namespace ram::resp
