// Passes the elements of one of this node's collections to an ElementSink, some at a time.
//
// Use it in the thread of the view.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/cluster_time.h"
#include "base/function_ref.h"
#include "ram/view.h"
#include "resp/rdb/element_sink.h"
#include "value/streams/stream_walk.h"

namespace ram::resp::rdb {

class ViewExport {
 public:
  // Passes elements as long as `proceed`, which is called after each, returns true. Returns true
  // after the last one. Requires: `view` shows the same state of the collection in each call.
  bool advance(const View& view, ElementSink& sink, FunctionRef<bool()> proceed);

  // Gives the deadline of a hash field in milliseconds since 1970.
  std::function<int64_t(const End&)> wall_time_of = [](const End& end) {
    return static_cast<int64_t>(end.wall);
  };

 private:
  bool advance_stream(const value::StreamView& stream, ElementSink& sink,
                      FunctionRef<bool()> proceed);

  uint64_t rank_ = 0;
  std::optional<value::StreamWalk> walk_;
};

}  // namespace ram::resp::rdb
