// XREAD and XREADGROUP: their requests, and their forms that do not wait.
//
// These functions keep no state of their own.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/function_ref.h"
#include "resp/registry/calls.h"

namespace ram::resp {

struct StreamRead {
  Words keys;
  Words ids;  // one for each key; not yet validated
  uint64_t count = INT64_MAX;
  std::optional<int64_t> block_ms;  // 0: no limit
  // XREADGROUP only.
  std::string_view group;
  std::string_view consumer;
  bool is_no_ack = false;
};

// On failure, writes the error and returns nullopt.
std::optional<StreamRead> parse_stream_read(Words words, bool has_group, Reply& error);

// The most that a read with this COUNT delivers from each key. The keys share the limits of one
// operation, so that the read always fits into a transaction.
struct DeliveryShare {
  uint64_t entries;
  uint64_t bytes;
};
DeliveryShare delivery_share(uint64_t count, size_t keys);

// What precedes the streams in the reply, and what precedes the entries of each.
void begin_streams(Reply& reply, uint64_t count);
void begin_stream(Reply& reply, std::string_view key);

void xread(ReadCall& call, Reply& reply);

void xreadgroup(WriteCall& call, Reply& error);
// The two halves of xreadgroup(). In a key that `delivers` rejects, the consumer only resets its
// idle time.
void add_group_read(Batch& batch, std::string_view table, const StreamRead& read,
                    FunctionRef<bool(std::string_view key)> delivers);
void answer_group_read(const BatchResult& result, Reply& reply);

}  // namespace ram::resp
