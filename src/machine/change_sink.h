// Who hears, while a record is applied, what others may want to know of it: in the order of the
// record, and before any of it is visible. So whoever passes it on waits until it is.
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
  // A message was published; its transaction took effect. What it names lives as long as the
  // record.
  virtual void on_published(const value::Operation& message) = 0;
  // The same of each thing that was done to a key, for who wants to hear of them.
  virtual bool hears_deeds() const { return false; }
  virtual void on_done(const value::KeyEffect&) {}
  // The changes that follow belong to this portion of their transaction. It is 0 until this is
  // called, and again after each transaction.
  virtual void on_portion(uint32_t /*number*/) {}
  // `key` is in `table` what the cell says from `revision` on; or the table has no key then, and no
  // other change of it came before in the same revision. All nodes hear the same, in this order.
  // What is named lives as long as the call. The elements of a collection must not be read: the
  // cell may have those of a later revision, and the store those of an earlier one. The store may
  // also have an earlier version of a large string.
  virtual void on_changed(Revision revision, std::string_view table, std::string_view key,
                          const value::Cell& cell) = 0;
  // The draft of a paged string, which was not committed when on_changed() last saw it, has reached
  // the store (staging_series.cc). No other change has come in between.
  virtual void on_series_stored(const value::Cell&) {}
  virtual void on_cleared(Revision revision, std::string_view table) = 0;
};

}  // namespace ram::machine
