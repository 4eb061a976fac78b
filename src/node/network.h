// What a NodeCore needs of a network: to send a frame to whoever listens at an address.
//
// Frames may be lost, repeated, delayed and reordered; the core does not rely on more. (Production
// carries each lane of each pair over one ordered stream and reports when one broke.)
#pragma once

#include <string>

#include "base/lane.h"
#include "base/pieces.h"

namespace ram::node {

using ram::Pieces;  // of one frame

class Network {
 public:
  virtual ~Network() = default;
  // To whoever listens at `address`, ourselves included. Returns at once.
  virtual void send(const std::string& address, Lane lane, Pieces frame) = 0;
  // Sends at once what send() has gathered for the end of the pass, if it gathers. Requires: called
  // from NodeCore::turn().
  virtual void flush() {}
  // No one there is of interest any more: links to `address` may be closed.
  virtual void forget(const std::string& address) = 0;
};

}  // namespace ram::node
