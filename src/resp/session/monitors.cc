#include "resp/session/monitors.h"

#include <cstdint>
#include <utility>

#include "base/bytes.h"
#include "resp/registry/monitor_line.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// A key for FrontInbox::post_once(), beside those of front.cc.
constexpr uint64_t kLostMonitorLinesTask = UINT64_MAX - 1;

}  // namespace

void Monitors::add(Connection& connection) {
  if (std::exchange(connection.client().is_monitor, true)) return;
  connections_.push_back(&connection);
  ++total_;
}

void Monitors::forget(Connection& connection) {
  if (!std::exchange(connection.client().is_monitor, false)) return;
  std::erase(connections_, &connection);
  --total_;
}

[[gnu::noinline]] void Monitors::note(const Client& client, std::string_view table,
                                      const Command& command, Words words) {
  append_monitor_line(lines_, {front_.clock().wall_us(), table, client.address}, command, words);
}

void Monitors::publish() {
  const SharedBytes lines(std::exchange(lines_, {}));
  const auto deliver = [lines](Front& front) {
    for (Connection* const monitor : front.monitors().connections_) monitor->tell(lines);
  };
  deliver(front_);
  if (total_ == connections_.size()) return;
  front_.server().fronts()->for_each(&front_, [&](FrontInbox& inbox) {
    if (inbox.try_post(lines.size(), deliver)) return;
    // A monitor is closed rather than left with a gap.
    inbox.post_once(kLostMonitorLinesTask, [](Front& other) {
      for (Connection* const monitor : other.monitors().connections_) {
        monitor->stop({"whose MONITOR lines came faster than this node could deliver them"});
      }
    });
  });
}

}  // namespace ram::resp
