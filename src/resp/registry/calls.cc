#include "resp/registry/calls.h"

#include <string>

#include "api/detail.h"
#include "ram/attempt.h"
#include "resp/registry/command.h"
#include "value/collections/views.h"

namespace ram::resp {
namespace {

bool has_values(const Captured& captured) {
  return captured.what != Capture::kTtl && captured.what != Capture::kExpireTime;
}

template <class Part>
int64_t expiry_of(const ReadCall& call, std::string_view key, Capture needed, Part part) {
  if (call.moment == nullptr) {
    RAM_CHECK(call.captured->what == needed);
    return call.captured->find(key).number;
  }
  if (call.known_view != nullptr) {
    const View found = call.peek(key);
    if (!found.has_ttl()) return found.exists() ? kKeyHasNoTtl : kKeyIsAbsent;
  }
  if (const std::optional<Ending> ending = call.moment->ending(call.table, key)) {
    return part(*ending);
  }
  return call.contains(key) ? kKeyHasNoTtl : kKeyIsAbsent;
}

void take_numkeys(const Command& command, NumkeysErrors errors, Args& args) {
  const auto positive = [&args](std::string_view error) {
    const int64_t count = args.integer(error);
    args.require(count > 0, error);
    return static_cast<uint64_t>(count);
  };
  constexpr std::string_view kNotPositive = "ERR numkeys should be greater than 0";
  uint64_t count = 0;
  switch (errors) {
    case NumkeysErrors::kAsZunion:
      if (const int64_t number = args.integer(); number > 0) {
        return args.require(static_cast<uint64_t>(number) <= args.left());
      }
      return args.fail("ERR at least 1 input key is needed for '" + std::string(command.name) +
                       "' command");
    case NumkeysErrors::kAsSintercard:
      count = positive(kNotPositive);
      return args.require(count <= args.left(),
                          "ERR Number of keys can't be greater than number of args");
    case NumkeysErrors::kAsLmpop:
      count = positive(kNotPositive);
      return args.require(count < args.left());
    case NumkeysErrors::kAsMsetex:
      count = positive("ERR invalid numkeys value");
      return args.require(count <= args.left() / 2, "ERR wrong number of key-value pairs");
  }
}

}  // namespace

const Answer& Captured::find(std::string_view key) {
  for (size_t tried = 0; tried < keys.size(); ++tried) {
    if (keys[next] == key) return answers[next];
    next = next + 1 == keys.size() ? 0 : next + 1;
  }
  RAM_CHECK(false);  // the handler reads a key that its key specs do not name
}

View ReadCall::find_captured(std::string_view key) const {
  RAM_CHECK(has_values(*captured));
  const Answer& answer = captured->find(key);
  if (!answer.value) return {};
  std::optional<View> view = value::Views::of_capture(answer.number, *answer.value);
  RAM_CHECK(view.has_value());
  value::Views::keep_copies_in(*view, copies);
  return *view;
}

View ReadCall::find_otherwise(std::string_view key) const {
  if (!context.no_touch && context.node != nullptr) context.node->moment().touch(table, key);
  return peek(key);
}

bool ReadCall::contains(std::string_view key) const {
  if (moment != nullptr) return peek(key).exists();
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

View UpdateCall::view(std::string_view key, Kind kind) const {
  const View found = context.no_touch ? attempt.peek(table, key) : attempt.find(table, key);
  if (!found.exists() || found.kind() == kind) return found;
  Detail::fail_for_kind(attempt);
  return {};
}

// ---- calling a handler ----

bool check_numkeys(const Command& command, Words words, Reply& error) {
  if (!command.keys.are_scattered) return true;
  for (const KeySpec& spec : command.keys) {
    if (!spec.is_counted || !spec.is_touched()) continue;
    Args args(words, error, static_cast<size_t>(spec.start));
    take_numkeys(command, spec.numkeys_errors, args);
    if (!args.ok()) return false;
  }
  return true;
}

void run_read(const Command& command, ReadCall& call, Reply& reply) {
  if (command.keys.are_scattered && !check_numkeys(command, call.words, reply)) return;
  const size_t start = reply.output().size();
  std::get<ReadHandler>(command.handler)(call, reply);
  if (!call.has_wrong_kind) return;
  call.is_paused = false;
  if (call.progress != nullptr) *call.progress = {};
  reply.output().resize(start);
  reply.error(kWrongType);
}

void run_write(const Command& command, WriteCall& call, Reply& error) {
  if (command.keys.are_scattered && !check_numkeys(command, call.words, error)) return;
  std::get<WriteHandler>(command.handler)(call, error);
}

}  // namespace ram::resp
