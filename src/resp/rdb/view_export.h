// Passes the elements of one of this node's collections to an ElementSink, some at a time.
//
// Use it in the thread of the view.
#pragma once

#include <cstdint>

#include "base/function_ref.h"
#include "ram/view.h"
#include "resp/rdb/element_sink.h"

namespace ram::resp::rdb {

class ViewExport {
 public:
  // Passes elements as long as `proceed`, which is called after each, returns true. Returns true
  // after the last one. Requires: `view` shows the same state of the collection in each call.
  bool advance(const View& view, ElementSink& sink, FunctionRef<bool()> proceed);

 private:
  uint64_t rank_ = 0;
};

}  // namespace ram::resp::rdb
