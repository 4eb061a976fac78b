// What the commands of several kinds of collections share.
//
// Runs on the thread of the call.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "ram/until.h"
#include "ram/view.h"
#include "resp/data/staged_value.h"
#include "resp/registry/command.h"
#include "value/arguments.h"
#include "value/collections/hash_fields.h"
#include "value/keys/generic.h"

namespace ram::resp {

// Writes what follows an element's key in a reply: its value or its score. Null: nothing follows.
using WriteDetail = void (*)(Reply& out, const Element& element);

// Implements HSCAN, SSCAN and ZSCAN. HSCAN has the option NOVALUES.
void reply_to_scan(ReadCall& call, Reply& reply, Kind kind, WriteDetail detail);

// For a count of INT64_MIN.
inline constexpr std::string_view kRandomCountOutOfRange =
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";

// HRANDFIELD, SRANDMEMBER or ZRANDMEMBER without a count: one key, or null.
void reply_random_element(const View& view, Reply& reply);
// The same commands with a count: that many distinct elements. With a negative count, elements may
// repeat. In RESP3, each element with a detail is an array. This calls stream(), so it must be the
// last thing that a handler does.
void reply_random_elements(ReadCall& call, Reply& reply, const View& view, int64_t count,
                           WriteDetail detail);

// Call it before field deadlines are copied out of `key`. The deadlines that this attempt has set
// are final from then on.
void note_field_ttls_read(const Attempt& attempt, std::string_view table, std::string_view key);

// A collection that an Update has computed, and that replaces whatever a key holds.
class Replacement {
 public:
  Replacement(UpdateCall& call, std::string_view table, std::string_view key, Kind kind)
      : call_(call),
        table_(table),
        key_(key),
        kind_(kind),
        operation_(value::fill_operation(kind)) {}

  // Copies the element. Returns false once there are too many; store() then
  // fails, and the caller should stop. Requires: its key was not added before.
  bool add(const Element& element);
  // Use this instead of add() for all fields of a hash that has field TTLs.
  bool add_with_ttl(const value::HashField& field);
  uint64_t size() const { return size_; }

  // Replaces the key, with the keyspace event `event`, such as "s sunionstore". Without elements it
  // deletes the key. Returns false if the handler must not reply: the result is over a limit, and
  // the error is written; or it needs a worker.
  bool store(std::string_view event, Reply& error, const std::optional<Ending>& ttl = {});

 private:
  bool is_too_large() const;
  // open_chunk() returns the writer for one more element. Call count_added() after writing it.
  value::ArgumentWriter& open_chunk();
  bool count_added(uint64_t parts);
  // These add the edits that replace the key. The second returns false if it is over a limit.
  void fill(Batch& batch, std::string_view event) const;
  bool stage(Batch& batch, std::string_view event);

  UpdateCall& call_;
  const std::string_view table_;
  const std::string_view key_;
  const Kind kind_;
  value::OperationKind operation_;
  std::vector<value::ArgumentWriter> chunks_;  // each fits into a part of a StagedValue
  EditSize of_last_chunk_;
  EditSize of_all_;
  uint64_t size_ = 0;
  bool has_memory_ = true;  // as the call's ResultShare says
};

}  // namespace ram::resp
