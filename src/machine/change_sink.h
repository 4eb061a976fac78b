// Receives the messages and changes of a record while it is applied, in the record's order. They
// are not visible to readers yet, so a sink that forwards them must wait until they are.
//
// Called on the machine's thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "value/cell.h"
#include "value/key_effect.h"
#include "value/operation.h"

namespace ram::machine {

class ChangeSink {
 public:
  virtual ~ChangeSink() = default;
  // Called for each message that an applied transaction has published. The message's strings live
  // as long as the record.
  virtual void on_published(const value::Operation& message) = 0;
  // If hears_deeds() returns true, on_done() is called in the same way for each operation on a key.
  virtual bool hears_deeds() const { return false; }
  virtual void on_done(const value::KeyEffect&) {}
  // The changes that follow belong to this portion of their transaction. It is 0 until this is
  // called, and again after each transaction.
  virtual void on_portion(uint32_t /*number*/) {}
  // on_changed() reports that `key` in `table` has the content of `cell` from `revision` on.
  // on_cleared() reports that the table is empty, and no other change of that table precedes it in
  // the same revision. All nodes get the same calls in the same order. The arguments are valid only
  // during the call. Do not read the elements of a collection: the cell may have those of a later
  // revision, and the store those of an earlier one. The store may also have an earlier version of
  // a large string.
  virtual void on_changed(Revision revision, std::string_view table, std::string_view key,
                          const value::Cell& cell) = 0;
  // The draft of a paged string, which was not committed when on_changed() last saw it, has reached
  // the store (staging_series.cc). No other change has come in between.
  virtual void on_series_stored(const value::Cell&) {}
  virtual void on_cleared(Revision revision, std::string_view table) = 0;
};

}  // namespace ram::machine
