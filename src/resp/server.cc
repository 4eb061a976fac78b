#include "resp/server.h"

#include <sys/random.h>

#include <algorithm>
#include <mutex>
#include <optional>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/c_locale.h"
#include "base/callback_log.h"
#include "base/check.h"
#include "base/limits.h"
#include "net/address.h"
#include "net/listener.h"
#include "net/loop.h"
#include "net/stranger_log.h"
#include "net/stream.h"
#include "net/tally.h"
#include "net/timer.h"
#include "resp/admin/metrics.h"
#include "resp/registry/bootstrap.h"
#include "resp/session/front.h"
#include "resp/stats/rejection_log.h"
#include "tls/live_context.h"

namespace ram::resp {
namespace {

constexpr Duration kSweepEvery = std::chrono::seconds(1);
// Copying less than this is cheaper than handing over a block.
constexpr size_t kCopyBytesMax = size_t{64} << 10;
constexpr Duration kRejectedPatience = std::chrono::seconds(1);
constexpr std::string_view kNotPlain =
    "-ERR this port speaks TLS: redis-cli --tls, or a URL that begins with rediss://\r\n";
constexpr Duration kStopLook = std::chrono::milliseconds(5);
// A client that vanished without a word is noticed after so long.
constexpr Duration kDeadAfter = std::chrono::minutes(5);

// Clients carry ids between connections, which may reach different nodes, or a node that has
// restarted. Starting at a random point keeps the ids of all these apart. Below 10^14 they are
// exact in JavaScript, and as Lua prints them.
uint64_t random_first_client_id() {
  uint64_t word = 0;
  // tidy: chance: servers share no seed, and must differ
  RAM_CHECK(getrandom(&word, sizeof word, 0) == sizeof word);
  return (uint64_t{1} << 40U) + word % (uint64_t{1} << 46U);
}

Status check_address(const std::string& address, const std::string& option) {
  const Result<net::Address> parsed = net::Address::parse(address);
  return parsed.ok() ? Status() : Status::invalid(option + ": " + parsed.status().message());
}

}  // namespace

// Loop thread only, from the start of `thread` to its end; before and after, of who starts and
// stops.
struct Server::Inside {
  class Peer;

  Inside(Node& node, ServerOptions asked)
      : log(Severity::kDebug, std::move(asked.log)),
        insecure(asked.insecure),
        advertises_tls(asked.advertises_tls),
        limits(std::move(asked.limits)),
        front_node(node),
        rejections(log),
        strangers(log),
        sweep_timer(loop),
        stop_timer(loop) {}

  Result<std::unique_ptr<net::Listener>> open(const std::string& address, std::string_view option,
                                              bool with_tls);
  void accept(std::unique_ptr<net::Stream> stream, bool with_tls);
  void reject(std::unique_ptr<net::Stream> stream);
  // At the end of the pass: not from within a turn.
  void bury(uint64_t client) { graves.push_back(client); }
  void pass();
  void sweep();
  void look_at_certificates();
  void look_at_memory();
  void look_at_bootstrap();
  void warn_of_strangers(const std::string& listen, const std::string& address);
  void begin_stop(Duration patience);
  void go_on_stopping();

  CallbackLog log;
  NoLog no_log;
  const bool insecure;
  const bool advertises_tls;
  FrontOptions limits;
  Node& front_node;
  RejectionLog rejections;
  net::Tally full;              // looks that found new writes without memory
  uint64_t writes_refused = 0;  // told
  bool told_of_dump = false;
  net::StrangerLog strangers;

  net::Loop loop;
  std::unique_ptr<ServerState> state;
  std::unique_ptr<Front> front;
  std::unique_ptr<net::Listener> listener, tls_listener;
  std::string local_address, tls_address;
  std::optional<tls::LiveContext> tls_context;
  net::Timer sweep_timer;
  net::Timer stop_timer;
  Instant stop_at;

  std::unordered_map<uint64_t, std::unique_ptr<Peer>> peers;
  std::vector<uint64_t> graves;
  std::unordered_map<net::Stream*, std::unique_ptr<net::Stream>> rejected;
  std::vector<net::Stream*> rejected_graves;

  std::thread thread;
  std::once_flag stopped;
};

// A connection and its socket.
class Server::Inside::Peer final : public Wire {
 public:
  // `tls`: null, unless it has to speak that.
  Peer(Inside& server, std::unique_ptr<net::Stream> stream, Client client,
       std::unique_ptr<tls::Session> tls)
      : server_(server),
        id_(client.id),
        with_tls_(tls != nullptr),
        stream_(std::move(stream)),
        wake_timer_(server.loop),
        connection_(*server.front, *this, std::move(client)) {
    stream_->set_dead_after(kDeadAfter);
    stream_->start({.on_data =
                        [this](std::string_view unread) {
                          if (with_tls_ && !stream_->sealed()) {
                            stream_->write(kNotPlain);
                            stream_->finish(kRejectedPatience);
                          }
                          return unread.size();
                        },
                    .on_space = [this] { return connection_.space(); },
                    .on_filled =
                        [this](size_t bytes) {
                          look_at_certificate();
                          connection_.filled(bytes);
                        },
                    // Ours is a dialogue: a client that sends no more may still read its replies.
                    .on_end = [this] { connection_.end(); },
                    .on_drained = [this] { server_.front->mark(connection_); },
                    .on_closed =
                        [this](std::string_view reason) {
                          if (with_tls_ && !stream_->sealed() && stream_->bytes_received() > 0) {
                            server_.strangers.closed(server_.loop.now(), stream_->peer(), reason);
                          }
                          connection_.kill();
                          server_.bury(id_);
                        }},
                   // Of what it may leave unread at least: output_budget.h.
                   {.drained_below =
                        std::min(server.limits.output_bytes_max, server.limits.turn_bytes_max) / 2},
                   std::move(tls));
  }

  Connection& connection() { return connection_; }

  void close_if_certificate_expired(WallMs now) {
    const WallMs until = stream_->proof().certificate_until;
    if (until == WallMs{} || now < until || connection_.gone()) return;
    server_.strangers.closed(server_.loop.now(), stream_->peer(), "its certificate has expired");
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
  void share(const SharedBytes& output) override { stream_->write(output); }
  size_t unsent_bytes() const override { return stream_->queued_bytes(); }
  size_t unsent_shared_bytes() const override { return stream_->queued_shared_bytes(); }
  uint64_t acknowledged_bytes() const override { return stream_->bytes_acknowledged(); }
  void pause() override { stream_->pause(); }
  void resume() override { stream_->resume(); }
  void wake_within(Duration time) override {
    const Instant at = server_.loop.now() + time;
    if (at < wake_timer_.due()) wake_timer_.start(at, [this] { server_.front->mark(connection_); });
  }
  void finish() override { stream_->finish(); }
  void close() override {
    stream_->close();
    server_.bury(id_);
  }

 private:
  // Once the client has proved that it is its own: with the first that it says.
  void look_at_certificate() {
    const std::string& name = stream_->proof().certificate_name;
    if (!std::exchange(has_spoken_, true) && !name.empty()) connection_.login().certify(name);
  }

  Inside& server_;
  const uint64_t id_;
  const bool with_tls_;
  bool has_spoken_ = false;
  std::unique_ptr<net::Stream> stream_;
  net::Timer wake_timer_;
  Connection connection_;
};

void Server::Inside::accept(std::unique_ptr<net::Stream> stream, bool with_tls) {
  if (state->client_count() >= front->options().clients_max) return reject(std::move(stream));
  Client client;
  client.id = state->next_client_id();
  client.address = stream->peer().text();
  client.local_address = with_tls ? tls_address : local_address;
  if (with_tls != advertises_tls) client.unadvertised_address = client.local_address;
  client.is_trusted = insecure || stream->peer().is_loopback();
  const uint64_t id = client.id;
  peers.emplace(id, std::make_unique<Peer>(*this, std::move(stream), std::move(client),
                                           with_tls ? tls_context->now().accept() : nullptr));
}

void Server::Inside::reject(std::unique_ptr<net::Stream> stream) {
  ++front->stats().connections_rejected;
  rejections.add(loop.now(), front->options().clients_max);
  if (rejected.size() >= limits.clients_rejected_max) return;
  net::Stream* const key = stream.get();
  key->start({.on_data = [](std::string_view unread) { return unread.size(); },
              .on_closed = [this, key](std::string_view) { rejected_graves.push_back(key); }});
  key->write("-" + std::string(kTooManyClients) + "\r\n");
  key->finish(kRejectedPatience);
  rejected.emplace(key, std::move(stream));
}

void Server::Inside::pass() {
  front->turn();
  for (const uint64_t id : graves) peers.erase(id);
  graves.clear();
  for (net::Stream* stream : rejected_graves) rejected.erase(stream);
  rejected_graves.clear();
}

void Server::Inside::sweep() {
  front->sweep();
  rejections.sweep(loop.now());
  look_at_certificates();
  look_at_memory();
  look_at_bootstrap();
  sweep_timer.restart(kSweepEvery);
}

void Server::Inside::look_at_memory() {
  const uint64_t refused = resp::writes_refused(*front);
  writes_refused = std::min(writes_refused, refused);  // CONFIG RESETSTAT
  if (refused > writes_refused) full.add();
  if (full.take(loop.now()) == 0) return;
  log.warning(
      "refused writes: memory is full; delete keys, or raise --max-memory (CONFIG SET maxmemory) "
      "on all nodes refused=" +
      std::to_string(refused - writes_refused));
  writes_refused = refused;
}

// The others wait for this node, and who started it looks here first.
void Server::Inside::look_at_bootstrap() {
  if (told_of_dump || state->serves()) return;
  NodeStatus status;
  status.state = NodeState::kOk;
  told_of_dump = state->as_served(std::move(status)).waiting_for == kDumpIsMissing;
  if (told_of_dump) log.warning("waiting for " + std::string(kDumpIsMissing));
}

// Ours, and those of clients: who was let in by one goes when that ends.
void Server::Inside::look_at_certificates() {
  if (!tls_context) return;
  const WallMs now = loop.clock().wall();
  tls_context->look(now);
  const auto until_ms = static_cast<uint64_t>(tls_context->now().validity().until);
  if (until_ms != front->options().certificate_until_ms ||
      tls_context->trouble() != front->options().certificate_trouble) {
    front->change_options([&](FrontOptions& options) {
      options.certificate_until_ms = until_ms;
      options.certificate_trouble = tls_context->trouble();
    });
  }
  for (const auto& [id, peer] : peers) peer->close_if_certificate_expired(now);
}

// While `default` has no password. `address`: what was made of `listen`.
void Server::Inside::warn_of_strangers(const std::string& listen, const std::string& address) {
  if (net::Address::parse(listen)->is_loopback()) return;
  if (!state->users()->lets_anybody_in()) return;
  log.warning(insecure ? "--insecure: whoever reaches " + address +
                             " may read and change everything; --password-file asks for a password"
                       : "no password: clients of other machines are refused at " + address +
                             "; start with --password-file, or with --insecure where everyone who "
                             "reaches it is trusted");
}

void Server::Inside::begin_stop(Duration patience) {
  listener.reset();
  tls_listener.reset();
  front->stop();
  stop_at = loop.now() + patience;
  stop_timer.start(Duration::zero(), [this] { go_on_stopping(); });
}

// Looks again and again, and not only when something happens: that the kernel took the last reply
// is no event.
void Server::Inside::go_on_stopping() {
  for (auto& [id, peer] : peers) {
    if (peer->connection().gone() && peer->unsent_bytes() == 0) bury(id);
  }
  if (peers.empty() || loop.now() >= stop_at) return loop.stop();
  stop_timer.restart(kStopLook);
}

Status Server::check(const ServerOptions& options) {
  if (Status status = check_address(options.listen, "--listen"); !status.ok()) {
    return status;
  }
  if (options.tls_listen.empty()) return {};
  if (options.tls.certificate.empty()) {
    return Status::invalid(
        "--tls-listen: there is no certificate; name one with --tls-cert, and its key with "
        "--tls-key");
  }
  return check_address(options.tls_listen, "--tls-listen");
}

Result<std::unique_ptr<net::Listener>> Server::Inside::open(const std::string& address,
                                                            std::string_view option,
                                                            bool with_tls) {
  return net::Listener::open(loop, log, *net::Address::parse(address), option,
                             [this, with_tls](std::unique_ptr<net::Stream> stream) {
                               accept(std::move(stream), with_tls);
                             });
}

Result<std::unique_ptr<Server>> Server::start(Node& node, ServerOptions options) {
  if (Status status = check(options); !status.ok()) return status;
  if (Status status = net::Loop::check_room(); !status.ok()) return status;
  const std::string listen = options.listen;
  const std::string tls_listen = options.tls_listen;
  const tls::Files files = options.tls;
  const bool tells_of_files = !options.node_tells_of_tls;
  auto inside = std::make_unique<Inside>(node, std::move(options));
  Inside* const in = inside.get();
  Result<std::unique_ptr<net::Listener>> listener = in->open(listen, "--listen", false);
  if (!listener.ok()) return listener.status();
  in->listener = std::move(*listener);
  in->limits.first_client_id = random_first_client_id();
  in->limits.port = in->listener->port();
  in->local_address = in->listener->endpoints().front().text();
  if (!files.certificate.empty()) {
    Result<tls::LiveContext> context = tls::LiveContext::open(
        files, tls::Context::for_clients, tells_of_files ? static_cast<Log&>(in->log) : in->no_log);
    if (!context.ok()) return context.status();
    in->tls_context.emplace(std::move(*context));
  }
  if (!tls_listen.empty()) {
    Result<std::unique_ptr<net::Listener>> sealed = in->open(tls_listen, "--tls-listen", true);
    if (!sealed.ok()) return sealed.status();
    in->tls_listener = std::move(*sealed);
    in->tls_address = in->tls_listener->endpoints().front().text();
  }
  in->state = std::make_unique<ServerState>(node, in->loop.clock(), in->log, in->limits);
  in->front = std::make_unique<Front>(*in->state, [in] { in->loop.wake(); });
  in->loop.on_pass([in] { in->pass(); });
  in->sweep_timer.start(kSweepEvery, [in] { in->sweep(); });
  in->log.info("clients at " + in->local_address +
               (in->tls_listener ? ", with TLS at " + in->tls_address : ""));
  in->warn_of_strangers(listen, in->local_address);
  if (in->tls_listener) in->warn_of_strangers(tls_listen, in->tls_address);
  in->thread = std::thread([in] {
    const CLocale locale;
    in->loop.run();
  });
  return std::unique_ptr<Server>(new Server(std::move(inside)));
}

Server::Server(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}

Server::~Server() {
  stop();
}

void Server::stop(Duration patience) {
  std::call_once(inside_->stopped, [&] {
    inside_->loop.post([in = inside_.get(), patience] { in->begin_stop(patience); });
    inside_->thread.join();
    inside_->peers.clear();
    inside_->rejected.clear();
    inside_->front.reset();
    inside_->state.reset();
  });
}

void Server::inspect(std::function<void(const Front&)> look) {
  inside_->loop.post([in = inside_.get(), look = std::move(look)] { look(*in->front); });
}

void Server::on_wrong_password(std::string user, std::string address) {
  inside_->loop.post([in = inside_.get(), user = std::move(user), address = std::move(address)] {
    in->state->acl_log().on_wrong_password(user, address, "addr=" + address + " cmd=http",
                                           in->front->clock().now());
  });
}

uint16_t Server::port() const {
  return inside_->limits.port;
}

std::string Server::address() const {
  return inside_->local_address;
}

std::string Server::tls_address() const {
  return inside_->tls_address;
}

}  // namespace ram::resp
