// What a connection needs of its socket.
//
// Loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/clock.h"

namespace ram::resp {

class Wire {
 public:
  virtual ~Wire() = default;
  // Takes all of `output` and leaves it empty.
  virtual void send(std::string& output) = 0;
  // What others may get as well.
  virtual void share(const SharedBytes& output) = 0;
  // Sent by us, not taken by the kernel yet.
  virtual size_t unsent_bytes() const = 0;
  // Those of them that were shared and not copied.
  virtual size_t unsent_shared_bytes() const = 0;
  // In total, taken by the client: it goes on growing for as long as that reads. Asks the kernel.
  virtual uint64_t acknowledged_bytes() const = 0;
  virtual void pause() = 0;
  virtual void resume() = 0;
  // Has the connection pumped after `time` at the latest.
  virtual void wake_within(Duration time) = 0;
  // Closes once everything is sent; what the client sends meanwhile is thrown away.
  virtual void finish() = 0;
  // Closes at once.
  virtual void close() = 0;
};

}  // namespace ram::resp
