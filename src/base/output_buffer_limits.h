// Redis' client-output-buffer-limit: how much unread output closes a client of each class.
//
//   "pubsub 256mb 64mb 60": above 256 MiB at once, or above 64 MiB for 60 seconds.
//
// Values and pure functions.
#pragma once

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "base/limits.h"
#include "base/redis_size.h"

namespace ram {

struct OutputBufferLimit {
  size_t hard_bytes = 0;  // 0: no limit
  size_t soft_bytes = 0;  // the same
  std::chrono::seconds soft_time{0};

  bool is_set() const { return hard_bytes != 0 || soft_bytes != 0; }
};

struct OutputBufferLimits {
  OutputBufferLimit normal;
  OutputBufferLimit replica;  // only for display: no client is a replica
  OutputBufferLimit pubsub{.hard_bytes = kSubscriberUnsentBytesMax};

  // Returns a copy with new limits for the classes that `text` names, or nullopt if `text` is
  // malformed.
  std::optional<OutputBufferLimits> with(std::string_view text) const {
    OutputBufferLimits limits = *this;
    for (std::string_view name = next_word(text); !name.empty(); name = next_word(text)) {
      OutputBufferLimit* const limit = limits.of_class(name);
      const std::optional<uint64_t> hard = parse_redis_size(next_word(text));
      const std::optional<uint64_t> soft = parse_redis_size(next_word(text));
      const std::optional<uint64_t> seconds = number_of(next_word(text));
      if (limit == nullptr || !hard || !soft || !seconds || *seconds > INT32_MAX) {
        return std::nullopt;
      }
      *limit = {*hard, *soft, std::chrono::seconds(static_cast<int64_t>(*seconds))};
    }
    return limits;
  }

  // As CONFIG GET shows them in Redis.
  std::string text() const {
    const auto words = [](const OutputBufferLimit& limit) {
      return std::to_string(limit.hard_bytes) + " " + std::to_string(limit.soft_bytes) + " " +
             std::to_string(limit.soft_time.count());
    };
    return "normal " + words(normal) + " slave " + words(replica) + " pubsub " + words(pubsub);
  }

 private:
  OutputBufferLimit* of_class(std::string_view name) {
    if (is_word(name, "NORMAL")) return &normal;
    if (is_word(name, "PUBSUB")) return &pubsub;
    return is_word(name, "REPLICA") || is_word(name, "SLAVE") ? &replica : nullptr;
  }

  static std::string_view next_word(std::string_view& text) {
    text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(word.size());
    return word;
  }

  static std::optional<uint64_t> number_of(std::string_view digits) {
    uint64_t number = 0;
    const char* const end = digits.data() + digits.size();
    const auto [stop, error] = std::from_chars(digits.data(), end, number);
    return error == std::errc() && stop == end ? std::optional(number) : std::nullopt;
  }
};

}  // namespace ram
