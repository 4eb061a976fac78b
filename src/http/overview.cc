#include "http/overview.h"

#include <chrono>
#include <cstdio>
#include <string_view>
#include <utility>
#include <variant>

#include "base/text.h"

namespace ram::http {
namespace {

// Objects and arrays, one after the other: each item comes with its comma.
class Json {
 public:
  template <class Fill>
  Json& object(Fill fill) {
    return group('{', '}', fill);
  }
  template <class Fill>
  Json& array(Fill fill) {
    return group('[', ']', fill);
  }
  Json& key(std::string_view name) {
    item(json_string(name)).out_ += ':';
    first_ = true;
    return *this;
  }
  Json& add(std::string_view text) { return item(json_string(text)); }
  Json& add(uint64_t number) { return item(std::to_string(number)); }
  Json& add(int64_t number) { return item(std::to_string(number)); }
  Json& add(double number) {
    char text[32];
    std::snprintf(text, sizeof text, "%.6g", number);
    return item(text);
  }
  Json& add(WallMs at) { return add(static_cast<int64_t>(at)); }
  // Microseconds.
  Json& add(Duration time) { return add(std::chrono::duration<double, std::micro>(time).count()); }
  Json& add_value(const resp::Value& value) {
    std::visit([this](const auto& it) { add(it); }, value);
    return *this;
  }
  std::string take() { return std::move(out_); }

 private:
  Json& item(std::string_view text) {
    if (!first_) out_ += ',';
    first_ = false;
    out_ += text;
    return *this;
  }
  template <class Fill>
  Json& group(char open, char close, Fill fill) {
    item(std::string_view(&open, 1));
    first_ = true;
    fill();
    out_ += close;
    first_ = false;
    return *this;
  }

  std::string out_;
  bool first_ = true;
};

void write_command(const StatusSnapshot::Counted& counted, Json& json) {
  const resp::CommandCounts& counts = counted.counts;
  json.object([&] {
    json.key("name").add(counted.command->name);
    json.key("failed").add(counts.failed);
    json.key("rejected").add(counts.rejected);
    // Where each bucket ends, in microseconds, and how many calls are in it.
    json.key("latencies").array([&] {
      counts.latencies.for_each(
          [&](Duration limit, uint64_t count) { json.array([&] { json.add(limit).add(count); }); });
    });
  });
}

}  // namespace

std::string overview_json(const StatusSnapshot& snapshot, const std::vector<PastEvent>& events) {
  Json json;
  json.object([&] {
    json.key("at_ms").add(snapshot.wall);
    json.key("status").object([&] {
      for (const auto& [metric, value] : snapshot.metrics) {
        json.key(metric->name.empty() ? metric->redis : metric->name).add_value(value);
      }
      json.key("keys").add(snapshot.keys);
      json.key("tables").add(snapshot.tables);
    });
    json.key("members").array([&] {
      for (const Member& member : snapshot.members) {
        json.object([&] {
          for (const resp::MemberField& field : resp::member_fields()) {
            json.key(field.name).add_value(field.get(member));
          }
        });
      }
    });
    json.key("commands").array([&] {
      for (const StatusSnapshot::Counted& counted : snapshot.commands) write_command(counted, json);
    });
    // When, calls and failures in a second, the median and what 99 of 100 did not exceed.
    json.key("pulse").array([&] {
      for (const resp::RateSample& rate : snapshot.rates) {
        json.array([&] {
          json.add(rate.at).add(rate.calls_per_second).add(rate.failed_per_second);
          json.add(rate.p50).add(rate.p99);
        });
      }
    });
    json.key("events").array([&] {
      for (const PastEvent& past : events) {
        json.object([&] {
          json.key("at_ms").add(past.at);
          json.key("kind").add(event_name(past.event.kind));
          json.key("member").add(past.event.member);
        });
      }
    });
  });
  return json.take();
}

}  // namespace ram::http
