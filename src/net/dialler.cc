#include "net/dialler.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "net/loop.h"

namespace ram::net {
namespace {

// How long an address gets before the next one is dialled too: about a round trip to a nearby host.
constexpr Duration kHeadStart = std::chrono::milliseconds(100);

}  // namespace

Dialler::Dialler(Loop& loop) : loop_(loop), next_(loop), limit_(loop) {}

void Dialler::dial(std::vector<Endpoint> to, Duration patience, Done done) {
  RAM_CHECK(!to.empty());
  cancel();
  to_ = std::move(to);
  std::stable_partition(to_.begin(), to_.end(),
                        [this](const Endpoint& one) { return one == preferred_; });
  patience_ = patience;
  done_ = std::move(done);
  dial_next();
}

void Dialler::cancel() {
  next_.cancel();
  limit_.cancel();
  streams_.clear();
  done_ = nullptr;
}

void Dialler::dial_next() {
  while (streams_.size() < to_.size()) {
    const size_t place = streams_.size();
    Result<std::unique_ptr<Stream>> stream = Stream::dial(
        loop_, to_[place], [this, place](Status status) { dialled(place, std::move(status)); });
    streams_.push_back(stream.ok() ? std::move(*stream) : nullptr);
    if (stream.ok()) {
      if (streams_.size() < to_.size()) next_.start(kHeadStart, [this] { dial_next(); });
      limit_.start(patience_, [this] { end(Status::unavailable("it does not answer")); });
      return;
    }
    failure_ = stream.status();
  }
  const bool hopeless = std::ranges::all_of(streams_, [](const auto& one) { return !one; });
  if (hopeless) limit_.start(Duration::zero(), [this] { end(failure_); });
}

void Dialler::dialled(size_t place, Status status) {
  if (status.ok()) return end(std::move(streams_[place]));
  failure_ = std::move(status);
  streams_[place].reset();
  dial_next();
}

void Dialler::end(Result<std::unique_ptr<Stream>> result) {
  const Done done = std::move(done_);
  cancel();
  done(std::move(result));
}

}  // namespace ram::net
