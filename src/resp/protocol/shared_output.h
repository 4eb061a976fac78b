// The output behind a Reply, if it can hold long strings without copying them.
//
// Not thread-safe.
#pragma once

#include <cstddef>

#include "base/bytes.h"

namespace ram::resp {

class SharedOutput {
 public:
  // As Reply::bulk(), but Reply::output() gets only the framing. From then on, only truncate() may
  // remove or move what has been written.
  virtual void bulk(const SharedBytes& string) = 0;
  // Cuts Reply::output() to `bytes`, and drops the strings behind that.
  virtual void truncate(size_t bytes) = 0;

 protected:
  ~SharedOutput() = default;
};

}  // namespace ram::resp
