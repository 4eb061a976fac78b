#include "resp/push/sentinel_events.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <mutex>
#include <optional>
#include <utility>

#include "base/glob.h"
#include "base/host.h"

namespace ram::resp {
namespace {

constexpr std::string_view kSdown = "+sdown";
constexpr std::string_view kSdownEnds = "-sdown";
constexpr std::string_view kOdown = "+odown";
constexpr std::string_view kReplica = "+slave";
constexpr std::string_view kSentEvents[] = {kSwitchMaster, kSdown, kSdownEnds, kOdown, kReplica};

// Sentinel's event names, which follow a + or - sign. Some libraries say replica for slave. Any
// other name that begins with a sign, such as a telephone number, is an ordinary channel.
constexpr std::string_view kEvents[] = {"switch-master",
                                        "sdown",
                                        "odown",
                                        "sentinel",
                                        "slave",
                                        "reboot",
                                        "monitor",
                                        "reset-master",
                                        "tilt",
                                        "new-epoch",
                                        "try-failover",
                                        "elected-leader",
                                        "selected-slave",
                                        "promoted-slave",
                                        "failover-detected",
                                        "failover-end",
                                        "slave-reconf-sent",
                                        "slave-reconf-inprog",
                                        "slave-reconf-done",
                                        "replica-reconf-done",
                                        "convert-to-slave",
                                        "failover-end-for-timeout"};

std::string in_two_words(std::string_view address) {
  const HostPort parts = *split_host_port(address);
  return std::string(parts.host) + " " + std::string(parts.port);
}

bool is_up_in(const SentinelView& view, const std::string& address) {
  const auto found = view.is_up.find(address);
  return found != view.is_up.end() && found->second;
}

// Writes the events between two views under one name of the master.
struct SentinelDiff {
  const SentinelView& before;
  const SentinelView& now;
  const std::string& name;
  std::vector<SentinelEvent>& events;

  void add_master_down(const std::string& address) const {
    for (const std::string_view channel : {kSdown, kOdown}) {
      events.push_back({channel, "master " + name + " " + in_two_words(address)});
    }
  }
  void add_switch(const std::string& from, const std::string& to) const {
    events.push_back({kSwitchMaster, name + " " + in_two_words(from) + " " + in_two_words(to)});
  }
  void add_replica(std::string_view channel, const std::string& address) const {
    events.push_back({channel, "slave " + address + " " + in_two_words(address) + " @ " + name +
                                   " " + in_two_words(now.master)});
  }

  void add_all() const {
    const bool switched = before.master != now.master;
    for (const auto& [address, was_up] : before.is_up) {
      if (!was_up || is_up_in(now, address)) continue;
      address == before.master ? add_master_down(address) : add_replica(kSdown, address);
    }
    if (switched) add_switch(before.master, now.master);
    for (const auto& [address, is_up] : now.is_up) {
      if (address == now.master) continue;
      if (switched || !before.is_up.contains(address)) {
        add_replica(kReplica, address);
      } else if (is_up && !is_up_in(before, address)) {
        add_replica(kSdownEnds, address);
      }
    }
  }

  // To a client that can use no advertised address, each node names itself as the master. So any
  // node that fails may have been that client's master, and this one takes its place.
  void add_all_for(const std::string& unadvertised_address) const {
    for (const auto& [address, was_up] : before.is_up) {
      if (!was_up || is_up_in(now, address)) continue;
      add_master_down(address);
      add_switch(address, with_host(unadvertised_address, now.self));
    }
  }
};

}  // namespace

std::string with_host(const std::string& address, const std::string& advertised) {
  const std::optional<HostPort> other = split_host_port(advertised);
  if (!other || !is_wildcard(split_host_port(address)->host)) return address;
  const std::string host(other->host);
  return (host.find(':') != std::string::npos ? "[" + host + "]" : host) + ":" +
         std::string(split_host_port(address)->port);
}

bool SentinelEvent::is_for(const Topic& topic) const {
  return topic.kind == ChannelKind::kPattern
             ? glob_match(topic.name, channel)
             : topic.kind == ChannelKind::kPlain && topic.name == channel;
}

struct SentinelEvents::Inbox {
  std::mutex mutex;
  std::deque<SentinelView> views;
};

SentinelEvents::SentinelEvents(Node& node, std::shared_ptr<Completions> completions,
                               const MasterNames& master_names)
    : node_(node),
      completions_(std::move(completions)),
      inbox_(std::make_shared<Inbox>()),
      master_names_(master_names) {}

bool SentinelEvents::is_known(const Topic& topic) {
  if (topic.kind == ChannelKind::kSharded) return false;
  const std::string_view name = topic.name;
  if (name == "switch-master") return true;  // node-redis omits the sign for this event
  for (const std::string_view sign : {"+", "-", "[-+]", "[+-]"}) {
    if (!name.starts_with(sign)) continue;
    return std::ranges::find(kEvents, name.substr(sign.size())) != std::end(kEvents);
  }
  return false;
}

void SentinelEvents::want(const Topic& topic) {
  const auto is_for_topic = [&](std::string_view channel) {
    return SentinelEvent{channel, {}}.is_for(topic);
  };
  if (std::ranges::any_of(kSentEvents, is_for_topic)) topics_.insert(topic);
}

bool SentinelEvents::lacks_view_for(const Topic& topic) const {
  return now_.master.empty() && topics_.contains(topic);
}

void SentinelEvents::forget(const Topic& topic) {
  if (topics_.erase(topic) != 0 && topics_.empty()) now_ = {};
}

void SentinelEvents::poll() {
  if (!topics_.empty()) ask(std::nullopt);
}

void SentinelEvents::poll_for(uint64_t client) {
  ask(client);
}

void SentinelEvents::ask(std::optional<uint64_t> waiting_client) {
  auto tell = [completions = completions_, inbox = inbox_, waiting_client](SentinelView view) {
    {
      const std::lock_guard lock(inbox->mutex);
      inbox->views.push_back(std::move(view));
    }
    completions->push_heard(kNumber, Message{});
    if (waiting_client) completions->push_counted(*waiting_client);
  };
  ask_for_view(node_, std::move(tell));
}

bool SentinelEvents::update() {
  const std::lock_guard lock(inbox_->mutex);
  if (topics_.empty()) inbox_->views.clear();
  while (!inbox_->views.empty()) {
    SentinelView view = std::move(inbox_->views.front());
    inbox_->views.pop_front();
    has_master_ = !view.master.empty();
    if (!has_master_) continue;
    before_ = std::exchange(now_, std::move(view));
    if (!before_.master.empty() && before_ != now_) return true;
  }
  return false;
}

std::vector<SentinelEvent> SentinelEvents::events(const std::string& unadvertised_address) const {
  std::vector<SentinelEvent> events;
  for (const std::string& name : master_names_.all()) {
    const SentinelDiff diff{before_, now_, name, events};
    unadvertised_address.empty() ? diff.add_all() : diff.add_all_for(unadvertised_address);
  }
  return events;
}

}  // namespace ram::resp
