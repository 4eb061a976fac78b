#include "resp/exec/capture.h"

#include <optional>
#include <vector>

#include "base/check.h"
#include "resp/registry/key_words.h"

namespace ram::resp {
namespace {

// Every node copies a captured value. That is too much for one bit of a large bitmap.
constexpr size_t kSmallCaptureBytesMax = 4'096;

}  // namespace

bool is_worth_capturing(const Deferred& read, const Node& node) {
  const Command& command = read.command();
  if (!command.keys.any() || command.capture == Capture::kNothing) return false;
  if (command.capture != Capture::kSmallValue) return true;
  const Moment now = node.moment();
  size_t bytes = 0;
  for_each_key(command, read.words(), [&](std::string_view key) {
    if (const std::optional<Found> found = now.get(read.table(), key)) bytes += found->value.size();
  });
  return bytes <= kSmallCaptureBytesMax;
}

void capture(const Deferred& read, Batch& batch) {
  for_each_key(read.command(), read.words(), [&](std::string_view key) {
    switch (read.command().capture) {
      case Capture::kValue:
      case Capture::kSmallValue:
        batch.get(read.table(), key);
        break;
      case Capture::kTtl:
        batch.time_left(read.table(), key);
        break;
      case Capture::kExpireTime:
        batch.end_time(read.table(), key);
        break;
      case Capture::kNothing:
        RAM_CHECK(false);
    }
  });
}

void reply_from_capture(const Deferred& read, const BatchResult& step, Lookups& lookups,
                        Reply& reply) {
  const Command& command = read.command();
  std::vector<std::string_view> storage;
  Captured captured{.what = command.capture,
                    .keys = keys_of(command, read.words(), storage),
                    .answers = step.answers};
  RAM_CHECK(captured.answers.size() == captured.keys.size());
  ReadCall call{.moment = nullptr,
                .captured = &captured,
                .table = read.table(),
                .words = read.words(),
                .lookups = lookups};
  std::get<ReadHandler>(command.handler)(call, reply);
}

}  // namespace ram::resp
