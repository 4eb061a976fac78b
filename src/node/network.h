// What a NodeCore needs of a network: to send a frame to whoever listens at an address.
//
// Frames may be lost, repeated, delayed and reordered; the core does not rely on more. (Production
// carries each lane of each pair over one ordered stream and reports when one broke.)
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/ids.h"
#include "base/lane.h"
#include "base/pieces.h"

namespace ram::node {

using ram::Pieces;  // of one frame

// What a node finds when it dials its own advertised address.
enum class OwnAddress : uint8_t {
  kPending,   // the first attempt is under way
  kNoAnswer,  // nothing answers, or an unrelated node does
  kThisNode,
  kOriginal,  // another process with this node's name and address
};

// A link that is cut dials again well within this time, and so learns of its refusal.
inline constexpr Duration kCopyRefusalTime = std::chrono::seconds(10);

class Network {
 public:
  virtual ~Network() = default;
  // To whoever listens at `address`, ourselves included. Returns at once.
  virtual void send(const std::string& address, Lane lane, Pieces frame) = 0;
  // Like send() on the control lane, for a short frame to which the peer replies with answer(). It
  // may take the log lane instead, unless it would wait behind long frames there.
  virtual void ask(const std::string& address, Pieces frame) {
    send(address, Lane::kControl, std::move(frame));
  }
  // Like send() on the control lane, for a short answer to the peer's entries, record or ask(). It
  // may overtake other frames. Once in `probe_interval`, it must take this node's own control link.
  virtual void answer(const std::string& address, Pieces frame, Duration /*probe_interval*/) {
    send(address, Lane::kControl, std::move(frame));
  }
  // Opens the link that send() would use, if there are links.
  virtual void connect(const std::string& /*address*/, Lane /*lane*/) {}
  // Sends at once what send() has gathered for the end of the pass, if it gathers. Requires: called
  // from NodeCore::turn().
  virtual void flush() {}
  // What the open connection from `source` has received, with incomplete frames; for no `source`,
  // all connections of the lane. Nothing: this network cannot tell.
  virtual std::optional<uint64_t> bytes_received(NodeId /*source*/, Lane /*lane*/) const {
    return std::nullopt;
  }
  // The log link to `address` is up, and more than a few short frames have yet to reach the peer.
  // It may take a system call.
  virtual bool has_log_backlog(const std::string& /*address*/) { return false; }
  // The last attempt to connect to `address` was refused: its host is up, and nothing listens.
  virtual bool is_refused(const std::string& /*address*/) const { return false; }
  // A node runs at `address`, but it and this one do not accept each other's secret, certificate or
  // protocol. The result says why; empty: that is not known. Requires: that node is silent.
  virtual std::string rejection(const std::string& /*address*/) const { return {}; }
  // `address` leads to this node, or to something whose handshake has not succeeded yet.
  virtual bool may_lead_here(const std::string& /*address*/) const { return false; }
  // Another node runs at `address`: a link to it is up, or one of the two rejects the other.
  virtual bool is_running(const std::string& /*address*/) const { return false; }
  // The IP:PORT at which the control link to `address` is up with the process `incarnation`. Empty:
  // it is not, or this network cannot tell.
  virtual std::string reached_at(const std::string& /*address*/, NodeId /*incarnation*/) const {
    return {};
  }
  // `address` is that of a member, whose process is `incarnation`. If that has connected to this
  // node, the links to `address` may dial it without DNS. Call it with each heartbeat.
  virtual void locate(const std::string& /*address*/, NodeId /*incarnation*/) {}
  // The configuration names `incarnation` at `address`, so it is no clone. While DNS fails, the
  // links may dial where it was last reached. Call it with each heartbeat.
  virtual void note_described(const std::string& /*address*/, NodeId /*incarnation*/) {}
  // Returns the latest result of dialling this node's advertised address. The first call starts the
  // attempts, which go on until end_own_address_probe().
  virtual OwnAddress probe_own_address() { return OwnAddress::kNoAnswer; }
  virtual void end_own_address_probe() {}
  // The host from which another process with this node's name and address has lately connected, and
  // was refused. Empty: none has.
  virtual std::string clone_host() const { return {}; }
  // Closes the connections that the process `incarnation` has dialled to this node. For
  // kCopyRefusalTime, refuses its handshakes with the reason that it is a copy.
  virtual void refuse_as_copy(NodeId /*incarnation*/) {}
  // A node has refused a handshake of this incarnation in that way.
  virtual bool is_refused_as_copy() const { return false; }
  // No one there is of interest any more: links to `address` may be closed.
  virtual void forget(const std::string& address) = 0;
};

}  // namespace ram::node
