#include "resp/port_prober.h"

#include <chrono>
#include <list>
#include <memory>
#include <utility>
#include <vector>

#include "base/reason.h"
#include "net/dialler.h"
#include "net/resolver.h"
#include "net/stream.h"
#include "net/timer.h"

namespace ram::resp {
namespace {

// A port counts as silent after a fixed number of steps. A stall of this thread counts as only one
// step.
constexpr Duration kProbeStep = std::chrono::milliseconds(50);
constexpr int kProbeSteps = 6;
// Longer than all steps together, so that the dial timeout never decides the result.
constexpr Duration kProbeDialPatience = std::chrono::minutes(1);

class PortProbe {
 public:
  PortProbe(net::Loop& loop, const std::string& address, std::function<void(PortState)> done)
      : resolver_(loop), dialler_(loop), done_(std::move(done)) {
    const Result<net::Address> parsed = net::Address::parse(address);
    if (!parsed.ok()) return;
    resolver_.ask(*parsed, [this](Result<std::vector<net::Endpoint>> endpoints) {
      // A container's host name stops resolving when the container ends.
      if (!endpoints.ok()) return done_(PortState::kClosed);
      dialler_.dial(std::move(*endpoints), kProbeDialPatience,
                    std::bind_front(&PortProbe::on_dialled, this));
    });
  }

 private:
  void on_dialled(Result<std::unique_ptr<net::Stream>> dialled) {
    if (!dialled.ok()) {
      const bool is_refused = reason_of(dialled.status()) == Reason::kNobodyListens;
      return done_(is_refused ? PortState::kClosed : PortState::kSilent);
    }
    stream_ = std::move(*dialled);
    stream_->start({.on_data = [](std::string_view unread) { return unread.size(); },
                    .on_closed =
                        [this](std::string_view) {
                          done_(stream_->finished() ? PortState::kAnswers : PortState::kClosed);
                        }});
    stream_->finish(kProbeDialPatience);
  }

  net::Resolver resolver_;
  net::Dialler dialler_;
  std::unique_ptr<net::Stream> stream_;
  const std::function<void(PortState)> done_;
};

class PortProbes {
 public:
  explicit PortProbes(net::Loop& loop) : loop_(loop), timer_(loop) {}

  void start(const std::set<std::string>& addresses, std::function<void(const PortStates&)> done) {
    probes_.clear();
    states_.clear();
    done_ = std::move(done);
    pending_ = addresses.size();
    steps_ = 0;
    timer_.start(pending_ == 0 ? Duration::zero() : kProbeStep, [this] { step(); });
    for (const std::string& address : addresses) {
      states_[address] = PortState::kSilent;
      probes_.emplace_back(loop_, address, [this, address](PortState state) {
        states_[address] = state;
        if (--pending_ == 0) timer_.restart(Duration::zero());
      });
    }
  }

 private:
  void step() {
    if (pending_ > 0 && ++steps_ < kProbeSteps) return timer_.restart(kProbeStep);
    probes_.clear();
    done_(states_);
  }

  net::Loop& loop_;
  net::Timer timer_;
  std::list<PortProbe> probes_;
  PortStates states_;
  std::function<void(const PortStates&)> done_;
  size_t pending_ = 0;
  int steps_ = 0;
};

}  // namespace

PortProber make_port_prober(net::Loop& loop) {
  // Shared only because a std::function must be copyable.
  return std::bind_front(&PortProbes::start, std::make_shared<PortProbes>(loop));
}

}  // namespace ram::resp
