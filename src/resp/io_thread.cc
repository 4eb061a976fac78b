#include "resp/io_thread.h"

#include <algorithm>
#include <mutex>
#include <string>
#include <utility>

#include "base/c_locale.h"
#include "base/named_thread.h"
#include "base/platform.h"
#include "net/stream.h"
#include "resp/port_prober.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// Copying less than this is cheaper than handing over a block.
constexpr size_t kCopyBytesMax = size_t{64} << 10;
constexpr std::string_view kNotPlain =
    "-ERR this port speaks TLS: redis-cli --tls, or a URL that begins with rediss://\r\n";
constexpr Duration kDrainCheckEvery = std::chrono::milliseconds(5);
// A client that vanishes without closing its connection is detected after this time.
constexpr Duration kDeadAfter = std::chrono::minutes(5);
// A message may have subscribers on every I/O thread, and those should then send it side by side.
constexpr size_t kVisitsPerPassMax = 2;

// A connection that owns ephemeral keys is in use, because they would end with it.
bool is_unused(const Connection& connection) {
  const Client& client = connection.client();
  const bool has_request = connection.input_bytes() > 0 || connection.queued() > 0 ||
                           connection.output_bytes() > 0 || client.in_multi() ||
                           client.dump != nullptr;
  return !has_request && !client.listens() && connection.owner() == nullptr;
}

}  // namespace

// A connection and its socket.
class IoThread::Peer final : public Wire {
 public:
  Peer(IoThread& thread, Arrival arrival)
      : thread_(thread),
        id_(arrival.client.id),
        with_tls_(arrival.tls != nullptr),
        stream_(arrival.socket.attach(thread.loop_)),
        wake_timer_(thread.loop_),
        connection_(thread.front(), *this, std::move(arrival.client)) {
    const FrontOptions& limits = thread.front().options();
    stream_->set_dead_after(kDeadAfter);
    stream_->start({.on_data =
                        [this](std::string_view unread) {
                          if (with_tls_ && !stream_->sealed()) {
                            stream_->write(kNotPlain);
                            stream_->finish(kRejectedPatience);
                          }
                          return unread.size();
                        },
                    .on_space =
                        [this] {
                          // A TLS handshake leaves the space unused, and only a turn frees it.
                          if (!has_spoken_) thread_.front().mark(connection_);
                          return connection_.space();
                        },
                    .on_filled =
                        [this](size_t bytes) {
                          look_at_certificate();
                          connection_.filled(bytes);
                        },
                    // A client that sends no more may still read its replies.
                    .on_end = [this] { connection_.end(); },
                    .on_drained = [this] { thread_.front().mark(connection_); },
                    .on_closed =
                        [this](std::string_view reason) {
                          if (with_tls_ && !stream_->sealed() && stream_->bytes_received() > 0) {
                            thread_.on_tls_failure_(stream_->peer(), reason);
                          }
                          connection_.kill();
                          thread_.on_closed(id_);
                        }},
                   // The next replies are ready before the socket runs dry.
                   {.drained_below = std::min(limits.output_bytes_max, limits.turn_bytes_max) / 2},
                   std::move(arrival.tls));
  }

  Connection& connection() { return connection_; }
  // Its input has not reached the connection yet.
  bool is_sending() const {
    const bool is_in_handshake = with_tls_ && !stream_->sealed() && stream_->bytes_received() > 0;
    return is_in_handshake || stream_->has_waiting_input();
  }

  void close_if_certificate_expired(WallMs now) {
    const WallMs until = stream_->proof().certificate_until;
    if (until == WallMs{} || now < until || connection_.gone()) return;
    thread_.on_tls_failure_(stream_->peer(), "its certificate has expired");
    connection_.kill();
  }

  void send(std::string& output) override {
    if (output.size() < kCopyBytesMax) {
      stream_->write(std::string_view(output));
    } else {
      stream_->write(std::move(output));
    }
    output.clear();
  }
  void send_stored(SharedBytes value) override { stream_->write_as_own(std::move(value)); }
  void share(const SharedBytes& output) override { stream_->write(output); }
  size_t unsent_bytes() const override { return stream_->queued_bytes(); }
  size_t unsent_shared_bytes() const override { return stream_->queued_shared_bytes(); }
  uint64_t acknowledged_bytes() const override { return stream_->bytes_acknowledged(); }
  void when_acknowledged(std::function<void()> then, Duration patience) override {
    stream_->when_acknowledged(std::move(then), patience);
  }
  void pause() override { stream_->pause(); }
  void resume() override { stream_->resume(); }
  void wake_within(Duration time) override {
    const Instant at = thread_.loop_.now() + time;
    if (at < wake_timer_.due())
      wake_timer_.start(at, [this] { thread_.front().mark(connection_); });
  }
  void finish() override { stream_->finish(); }
  void close() override {
    // A visitor cannot close the stream, so the next pass destroys it.
    thread_.loop_.is_visited() ? thread_.loop_.wake() : stream_->close();
    thread_.on_closed(id_);
  }
  void limit_kernel_output(size_t bytes) override { stream_->limit_kernel_output(bytes); }
  bool is_kernel_full() const override { return stream_->is_kernel_full(); }
  size_t kernel_output_bytes() const override { return stream_->kernel_output_bytes(); }
  size_t kernel_input_bytes() const override { return stream_->kernel_input_bytes(); }
  size_t retained_bytes() const override { return stream_->retained_bytes(); }
  size_t receive_buffer_bytes() const override { return stream_->receive_buffer_bytes(); }
  void set_receive_buffer(size_t bytes) override { stream_->set_receive_buffer(bytes); }
  bool can_switch_autotuning() const override { return platform::can_switch_autotuning(); }
  void autotune_receive_buffer(bool is_on) override { stream_->autotune_receive_buffer(is_on); }
  void reset_on_close() override { stream_->reset_on_close(); }

 private:
  // The first request comes after the handshake, in which the client has proved its certificate.
  void look_at_certificate() {
    const std::string& name = stream_->proof().certificate_name;
    if (!std::exchange(has_spoken_, true) && !name.empty()) connection_.login().certify(name);
  }

  IoThread& thread_;
  const uint64_t id_;
  const bool with_tls_;
  bool has_spoken_ = false;
  std::unique_ptr<net::Stream> stream_;
  net::Timer wake_timer_;
  Connection connection_;
};

// For a visit, which the node's thread may make after the server is gone.
struct IoThread::Handle {
  std::mutex mutex;
  IoThread* thread = nullptr;
};

IoThread::IoThread(size_t number, OnTlsFailure on_tls_failure)
    : number_(number),
      on_tls_failure_(std::move(on_tls_failure)),
      handle_(std::make_shared<Handle>()) {}

IoThread::~IoThread() = default;

Status IoThread::start(ServerState& server, const std::function<void()>& first) {
  front_ = std::make_unique<Front>(server, [this] { loop_.wake(); });
  front_->channels().held_switches().start(make_port_prober(loop_));
  loop_.on_pass([this] { pass(); });
  loop_.make_visits();
  loop_.accept_visits();
  handle_->thread = this;
  front_->calls().completions()->on_light_results([this] { on_light_results(); });
  sweep_timer_.start(kSweepEvery, [this] { sweep(); });
  Result<SizedThread> thread = try_named_thread("ram-io-" + std::to_string(number_), [this, first] {
    const CLocale locale;
    if (first) first();
    loop_.run();
  });
  if (!thread.ok()) return thread.status();
  thread_ = *std::move(thread);
  return {};
}

void IoThread::join() {
  {
    const std::lock_guard lock(handle_->mutex);
    handle_->thread = nullptr;
  }
  loop_.stop();
  if (thread_.joinable()) thread_.join();
  peers_.clear();
  front_.reset();
}

void IoThread::add(Arrival arrival) {
  connection_count_.fetch_add(1, std::memory_order_relaxed);
  arrival.client.io_thread = number_;
  // Shared only because a posted task must be copyable.
  loop_.post([this, arrived = std::make_shared<Arrival>(std::move(arrival))] {
    const uint64_t id = arrived->client.id;
    peers_.emplace(id, std::make_unique<Peer>(*this, std::move(*arrived)));
  });
}

void IoThread::add_reserved(Arrival arrival) {
  connection_count_.fetch_add(1, std::memory_order_relaxed);
  arrival.client.io_thread = number_;
  const uint64_t id = reserved_.emplace_back(arrival.client.id);
  peers_.emplace(id, std::make_unique<Peer>(*this, std::move(arrival)));
}

void IoThread::keep_reserved(size_t count) {
  while (reserved_.size() > count) reserved_.erase(reserved_.begin());
}

bool IoThread::close_unused_reserved() {
  const auto oldest = std::ranges::find_if(reserved_, [this](uint64_t id) {
    return !peers_.at(id)->is_sending() && is_unused(peers_.at(id)->connection());
  });
  if (oldest == reserved_.end()) return false;
  peers_.at(*oldest)->connection().kill(
      {.why = "that were idle, to admit another local client beyond --max-clients",
       .severity = Severity::kInfo});
  reserved_.erase(oldest);
  return true;
}

void IoThread::pass() {
  front_->turn();
  for (const uint64_t id : closed_) {
    std::erase(reserved_, id);
    connection_count_.fetch_sub(peers_.erase(id), std::memory_order_relaxed);
  }
  closed_.clear();
}

void IoThread::on_light_results() {
  net::Loop* const visitor = net::Loop::visitor_of_this_thread();
  if (visitor == nullptr || visitor->planned_visits() >= kVisitsPerPassMax) return loop_.wake();
  visitor->after_pass([handle = handle_] {
    const std::lock_guard lock(handle->mutex);
    if (handle->thread != nullptr) handle->thread->visit();
  });
}

void IoThread::visit() {
  if (!loop_.try_visit([this] { front_->send_results(); })) loop_.wake();
}

void IoThread::sweep() {
  front_->sweep();
  const WallMs now = loop_.clock().wall();
  for (const auto& [id, peer] : peers_) peer->close_if_certificate_expired(now);
  sweep_timer_.restart(kSweepEvery);
}

void IoThread::drain(Duration patience, std::function<void()> drained) {
  loop_.post([this, patience, drained = std::move(drained)] {
    front_->stop();
    drain_timer_.start(Duration::zero(), [this, deadline = loop_.now() + patience, drained] {
      check_drained(deadline, drained);
    });
  });
}

// It polls, because no event says that the kernel has taken the last reply.
void IoThread::check_drained(Instant deadline, const std::function<void()>& drained) {
  for (const auto& [id, peer] : peers_) {
    if (peer->connection().gone() && peer->unsent_bytes() == 0) on_closed(id);
  }
  if (peers_.empty() || loop_.now() >= deadline) return drained();
  drain_timer_.restart(kDrainCheckEvery);
}

}  // namespace ram::resp
