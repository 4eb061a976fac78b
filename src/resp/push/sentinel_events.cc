#include "resp/push/sentinel_events.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/glob.h"
#include "base/host.h"

namespace ram::resp {
namespace {

constexpr std::string_view kChannel = "+switch-master";

// What Sentinel tells of, behind a sign. (Some libraries say replica for slave.) All else that
// begins with one is a channel like others: a telephone number.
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

}  // namespace

bool MasterNews::is_known(const Topic& topic) {
  if (topic.kind == ChannelKind::kSharded) return false;
  const std::string_view name = topic.name;
  if (name == "switch-master") return true;  // node-redis forgets the sign, of this one
  for (const std::string_view sign : {"+", "-", "[-+]", "[+-]"}) {
    if (!name.starts_with(sign)) continue;
    return std::ranges::find(kEvents, name.substr(sign.size())) != std::end(kEvents);
  }
  return false;
}

void MasterNews::want(const Topic& topic) {
  const bool hears = topic.kind == ChannelKind::kPattern
                         ? glob_match(topic.name, kChannel)
                         : topic.kind == ChannelKind::kPlain && topic.name == kChannel;
  if (!hears) return;
  topics_.insert(topic);
  // At once: a master that has gone by the next look would never be known as the one before.
  if (master_.empty()) look();
}

void MasterNews::forget(const Topic& topic) {
  if (topics_.erase(topic) != 0 && topics_.empty()) master_.clear();
}

void MasterNews::look() {
  if (topics_.empty()) return;
  ask_for_master(node_, [completions = completions_](const std::string& address) {
    completions->push_heard(kNumber, Message{.channel = {}, .text = address});
  });
}

std::optional<Completed::Heard> MasterNews::news(const std::string& address) {
  const std::string before = std::exchange(master_, address);
  if (before.empty() || before == address) return std::nullopt;
  return Completed::Heard{
      .topic = kNumber,
      .channel = std::string(kChannel),
      .text = std::string(kMasterName) + " " + in_two_words(before) + " " + in_two_words(address),
      .ended = {}};
}

}  // namespace ram::resp
