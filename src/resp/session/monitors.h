// MONITOR: the monitors of one front, and the lines that its clients have caused in this turn.
//
// Loop thread only.
#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "resp/registry/command.h"

namespace ram::resp {

class Monitors {
 public:
  // `total` counts the monitors of all fronts. Both outlive this.
  Monitors(Front& front, std::atomic<size_t>& total) : front_(front), total_(total) {}

  // Whether any front has a monitor. relaxed: it guards no memory.
  bool are_on() const { return total_.load(std::memory_order_relaxed) != 0; }
  // Both may be repeated.
  void add(Connection& connection);
  void forget(Connection& connection);

  void note(const Client& client, std::string_view table, const Command& command, Words words);
  void note_lines(std::string_view lines) { lines_.append(lines); }
  bool has_lines() const { return !lines_.empty(); }
  // Sends the lines to the monitors of all fronts. Requires: no reply is half written.
  void publish();

 private:
  Front& front_;
  std::atomic<size_t>& total_;
  std::vector<Connection*> connections_;
  std::string lines_;
};

}  // namespace ram::resp
