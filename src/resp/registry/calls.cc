#include "resp/registry/calls.h"

namespace ram::resp {
namespace {

bool has_values(const Captured& captured) {
  return captured.what == Capture::kValue || captured.what == Capture::kSmallValue;
}

template <class Part>
int64_t expiry_of(const ReadCall& call, std::string_view key, Capture needed, Part part) {
  if (call.moment == nullptr) {
    RAM_CHECK(call.captured->what == needed);
    return call.captured->find(key).number;
  }
  if (const std::optional<Ending> ending = call.moment->ending(call.table, key)) {
    return part(*ending);
  }
  return call.contains(key) ? kKeyHasNoTtl : kKeyIsAbsent;
}

}  // namespace

const Answer& Captured::find(std::string_view key) {
  for (size_t tried = 0; tried < keys.size(); ++tried) {
    const size_t at = next;
    next = next + 1 == keys.size() ? 0 : next + 1;
    if (keys[at] == key) return answers[at];
  }
  RAM_CHECK(false);  // the handler reads a key that its key specs do not name
}

std::optional<Found> ReadCall::get_captured(std::string_view key) const {
  RAM_CHECK(has_values(*captured));
  const std::optional<std::string>& value = captured->find(key).value;
  return value ? std::optional(Found{.value = *value}) : std::nullopt;
}

bool ReadCall::contains(std::string_view key) const {
  if (moment != nullptr) return moment->get(table, key).has_value();
  const Answer& answer = captured->find(key);
  return has_values(*captured) ? answer.value.has_value() : answer.number != kKeyIsAbsent;
}

int64_t ReadCall::ttl_ms(std::string_view key) const {
  return expiry_of(*this, key, Capture::kTtl,
                   [](const Ending& ending) { return ending.left.count(); });
}

int64_t ReadCall::expire_time_ms(std::string_view key) const {
  return expiry_of(*this, key, Capture::kExpireTime,
                   [](const Ending& ending) { return ending.at.time_since_epoch().count(); });
}

}  // namespace ram::resp
