#include "resp/server.h"

#include <sys/random.h>

#include <algorithm>
#include <latch>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/address_list.h"
#include "base/callback_log.h"
#include "base/check.h"
#include "net/address.h"
#include "net/listener.h"
#include "net/loop.h"
#include "net/stranger_log.h"
#include "net/stream.h"
#include "net/timer.h"
#include "resp/admin/shard.h"
#include "resp/io_thread.h"
#include "resp/registry/bootstrap.h"
#include "resp/session/front.h"
#include "resp/session/redirect.h"
#include "resp/stats/rejection_log.h"
#include "tls/live_context.h"

namespace ram::resp {
namespace {

// How long a node that has left still answers MOVED, so that busy clients move before it closes.
constexpr Duration kRedirectTime = std::chrono::milliseconds(200);

// Connections beyond the limit on clients, so that an operator on this machine can still get in.
constexpr size_t kReservedClientsMax = 8;

// Clients carry ids between connections, which may reach different nodes, or a node that has
// restarted. Starting at a random point keeps the ids of all these apart. Below 10^14 they are
// exact in JavaScript, and as Lua prints them.
uint64_t random_first_client_id() {
  uint64_t word = 0;
  // tidy: chance: servers share no seed, and must differ
  RAM_CHECK(getrandom(&word, sizeof word, 0) == sizeof word);
  return (uint64_t{1} << 40U) + word % (uint64_t{1} << 46U);
}

Status check_address(const std::string& list, const std::string& option) {
  for (const std::string& address : addresses_in(list)) {
    const Result<net::Address> parsed = net::Address::parse(address);
    if (!parsed.ok()) return Status::invalid(option + ": " + parsed.status().message());
  }
  return {};
}

uint64_t expiry_ms_of(const tls::LiveContext& context) {
  return static_cast<uint64_t>(context.now().validity().until);
}

void show_certificate(FrontOptions& options, const tls::LiveContext& context) {
  options.certificate_until_ms = expiry_ms_of(context);
  options.certificate_trouble = context.trouble();
  options.tls_reload_failure = context.reload_failure();
}

bool shows_certificate(const FrontOptions& options, const tls::LiveContext& context) {
  return options.certificate_until_ms == expiry_ms_of(context) &&
         options.certificate_trouble == context.trouble() &&
         options.tls_reload_failure == context.reload_failure();
}

}  // namespace

// What is not about one connection happens on the first thread: accepting and rejecting clients,
// and following the certificate files. Before the threads start and after they end, it belongs to
// the caller.
struct Server::Inside {
  explicit Inside(ServerOptions asked)
      : log(Severity::kDebug, std::move(asked.log)),
        insecure(asked.insecure),
        advertises_tls(asked.advertises_tls),
        limits(std::move(asked.limits)),
        rejections(log),
        strangers(log),
        loop(add_thread().loop()),
        sweep_timer(loop),
        remove_rejected(loop, net::Deferred::When::kAfterOnPass, [this] {
          std::erase_if(rejected, [](const auto& stream) { return stream->closed(); });
        }) {}

  IoThread& add_thread();
  Front& front() const { return threads.front()->front(); }
  Status open(const std::string& list, std::string_view option, bool with_tls);
  void accept(net::AcceptedSocket socket, const std::string& at, bool with_tls);
  IoThread& choose_thread();
  // They share the file descriptors of rejected connections.
  size_t reserved_max() const {
    return std::min(kReservedClientsMax, limits.clients_rejected_max / 2);
  }
  bool make_reserved_room(size_t clients_max);
  void count_refusal(size_t clients_max);
  void reject(std::unique_ptr<net::Stream> stream, size_t clients_max);
  void sweep();
  void look_at_certificates();
  void look_at_bootstrap();
  void warn_of_strangers(const std::string& listen, const std::string& address);

  CallbackLog log;
  NoLog no_log;
  const bool insecure;
  const bool advertises_tls;
  FrontOptions limits;
  RejectionLog rejections;
  bool told_of_dump = false;
  std::mutex strangers_mutex;  // all threads use `strangers`
  net::StrangerLog strangers;

  std::vector<std::unique_ptr<IoThread>> threads;
  size_t next_thread = 0;
  net::Loop& loop;  // of the first thread
  const Node* node = nullptr;
  std::unique_ptr<ServerState> state;
  std::shared_ptr<Redirect> redirect;  // that of `state`, which stop() destroys
  std::vector<std::unique_ptr<net::Listener>> listeners;
  std::string local_address, tls_address;  // the first of each kind
  std::optional<tls::LiveContext> tls_context;
  std::mutex context_copy_mutex;
  std::optional<tls::Context> context_copy;  // for other threads
  net::Timer sweep_timer;
  std::vector<std::unique_ptr<net::Stream>> rejected;
  net::Deferred remove_rejected;

  std::once_flag stopped;
};

IoThread& Server::Inside::add_thread() {
  const auto on_tls_failure = [this](const net::Endpoint& from, std::string_view why) {
    const std::lock_guard lock(strangers_mutex);
    strangers.closed(loop.now(), from, why);
  };
  return *threads.emplace_back(std::make_unique<IoThread>(threads.size(), on_tls_failure));
}

void Server::Inside::accept(net::AcceptedSocket socket, const std::string& at, bool with_tls) {
  size_t clients = 0;
  for (const auto& thread : threads) clients += thread->connection_count();
  // The published limit, because this thread may not have adopted a CONFIG SET yet.
  const size_t clients_max = state->options()->clients_max;
  const bool is_full = clients >= clients_max;
  threads.front()->keep_reserved(is_full ? clients - clients_max : 0);
  if (is_full && !(socket.is_from_this_machine() && make_reserved_room(clients_max))) {
    return reject(socket.attach(loop), clients_max);
  }
  Client client;
  client.id = state->next_client_id();
  client.address = socket.peer().text();
  client.local_address = at;
  if (with_tls != advertises_tls) client.unadvertised_address = client.local_address;
  client.is_trusted = insecure || socket.peer().is_loopback();
  IoThread::Arrival arrival{.socket = std::move(socket),
                            .client = std::move(client),
                            .tls = with_tls ? tls_context->now().accept() : nullptr};
  if (is_full) return threads.front()->add_reserved(std::move(arrival));
  choose_thread().add(std::move(arrival));
}

// The application that leaks connections may run on this machine too, so a newcomer may replace
// one.
bool Server::Inside::make_reserved_room(size_t clients_max) {
  IoThread& first = *threads.front();
  if (first.reserved_count() < reserved_max()) return true;
  if (!first.close_unused_reserved()) return false;
  count_refusal(clients_max);
  return true;
}

// The one with the fewest connections. Equal ones take turns.
IoThread& Server::Inside::choose_thread() {
  size_t best = next_thread;
  for (size_t i = 1; i < threads.size(); ++i) {
    const size_t other = (next_thread + i) % threads.size();
    if (threads[other]->connection_count() < threads[best]->connection_count()) best = other;
  }
  next_thread = (best + 1) % threads.size();
  return *threads[best];
}

void Server::Inside::count_refusal(size_t clients_max) {
  ++front().stats().connections_rejected;
  rejections.add(loop.now(), clients_max);
  state->on_client_refused(clients_max);
}

void Server::Inside::reject(std::unique_ptr<net::Stream> stream, size_t clients_max) {
  count_refusal(clients_max);
  if (rejected.size() + reserved_max() >= limits.clients_rejected_max) return;
  stream->start({.on_data = [](std::string_view unread) { return unread.size(); },
                 .on_closed = [this](std::string_view) { remove_rejected.ask(); }});
  stream->write("-" + std::string(kTooManyClients) + "\r\n");
  stream->finish(IoThread::kRejectedPatience);
  rejected.push_back(std::move(stream));
}

void Server::Inside::sweep() {
  rejections.sweep(loop.now());
  look_at_certificates();
  look_at_bootstrap();
  sweep_timer.restart(IoThread::kSweepEvery);
}

// The others wait for this node, and who started it looks here first.
void Server::Inside::look_at_bootstrap() {
  if (told_of_dump || state->serves()) return;
  NodeStatus status;
  status.state = NodeState::kOk;
  told_of_dump = state->as_served(std::move(status)).waiting_for == kDumpIsMissing;
  if (told_of_dump) log.warning("waiting for " + std::string(kDumpIsMissing));
}

void Server::Inside::look_at_certificates() {
  if (!tls_context) return;
  tls_context->look(loop.clock().wall());
  {
    const std::lock_guard lock(context_copy_mutex);
    context_copy = tls_context->now();
  }
  if (!shows_certificate(front().options(), *tls_context)) {
    front().change_options([&](FrontOptions& options) { show_certificate(options, *tls_context); });
  }
}

// While `default` has no password. `address`: what was made of `listen`.
void Server::Inside::warn_of_strangers(const std::string& listen, const std::string& address) {
  if (is_on_loopback(main_address(listen))) return;
  if (!state->users()->lets_anybody_in()) return;
  log.warning(insecure ? "--insecure: whoever reaches " + address +
                             " may read and change everything; --password-file asks for a password"
                       : "no password: clients of other machines are refused at " + address +
                             "; start with --password-file, or with --insecure where everyone who "
                             "reaches it is trusted");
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

Status Server::Inside::open(const std::string& list, std::string_view option, bool with_tls) {
  for (const std::string& address : addresses_in(list)) {
    const auto on_socket = [this, index = listeners.size(), with_tls](net::AcceptedSocket socket) {
      accept(std::move(socket), listeners[index]->endpoints().front().text(), with_tls);
    };
    Result<std::unique_ptr<net::Listener>> listener =
        net::Listener::open_unattached(loop, log, *net::Address::parse(address), option, on_socket);
    if (!listener.ok()) return listener.status();
    std::string& first = with_tls ? tls_address : local_address;
    if (first.empty()) first = (*listener)->endpoints().front().text();
    listeners.push_back(std::move(*listener));
  }
  return {};
}

Result<std::unique_ptr<Server>> Server::start(Node& node, ServerOptions options) {
  if (Status status = check(options); !status.ok()) return status;
  if (Status status = net::Loop::check_room(); !status.ok()) return status;
  const std::string listen = options.listen;
  const std::string tls_listen = options.tls_listen;
  const tls::Files files = options.tls;
  const bool tells_of_files = !options.node_tells_of_tls;
  const size_t io_threads = options.io_threads;
  const std::function<void()> before_serving = std::move(options.before_serving);
  auto inside = std::make_unique<Inside>(std::move(options));
  Inside* const in = inside.get();
  while (in->threads.size() < io_threads) {
    if (Status status = net::Loop::check_room(); !status.ok()) return status;
    in->add_thread();
  }
  if (Status status = in->open(listen, "--listen", false); !status.ok()) return status;
  in->limits.first_client_id = random_first_client_id();
  in->limits.port = in->listeners.front()->port();
  if (!files.certificate.empty()) {
    Result<tls::LiveContext> context = tls::LiveContext::open(
        files, tls::Context::for_clients, tells_of_files ? static_cast<Log&>(in->log) : in->no_log);
    if (!context.ok()) return context.status();
    context->look(in->loop.clock().wall());
    show_certificate(in->limits, *context);
    in->context_copy = in->tls_context.emplace(std::move(*context)).now();
  }
  if (!tls_listen.empty()) {
    if (Status status = in->open(tls_listen, "--tls-listen", true); !status.ok()) return status;
  }
  in->state = std::make_unique<ServerState>(node, in->loop.clock(), in->log, in->limits);
  in->node = &node;
  in->redirect = in->state->redirect();
  in->sweep_timer.start(IoThread::kSweepEvery, [in] { in->sweep(); });
  in->log.info("clients at " + in->local_address +
               (tls_listen.empty() ? "" : ", with TLS at " + in->tls_address));
  in->warn_of_strangers(listen, in->local_address);
  if (!tls_listen.empty()) in->warn_of_strangers(tls_listen, in->tls_address);
  // The first thread starts last, because it hands connections to the others.
  for (size_t i = in->threads.size(); i > 0; --i) {
    Status started = in->threads[i - 1]->start(*in->state, i == 1 ? before_serving : nullptr);
    if (started.ok()) continue;
    in->listeners.clear();
    for (const auto& thread : std::span(in->threads).subspan(i - 1)) thread->join();
    in->state.reset();
    return started;
  }
  return std::unique_ptr<Server>(new Server(std::move(inside)));
}

Server::Server(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}

Server::~Server() {
  stop();
}

void Server::redirect_clients() {
  if (!inside_->limits.redis_cluster) return;
  const Result<NodeStatus> status = inside_->node->status();
  const Result<std::vector<Member>> members = inside_->node->members();
  if (!status.ok() || !members.ok()) return;
  std::string address = successor_of(status->id, *members);
  if (!address.empty()) inside_->redirect->begin(std::move(address));
}

void Server::stop(Duration patience) {
  std::call_once(inside_->stopped, [&] {
    if (inside_->redirect->has_begun() && inside_->state->client_count() > 0) {
      std::this_thread::sleep_for(kRedirectTime);  // tidy: sleep: clients say nothing when they go
    }
    std::latch drained(std::ssize(inside_->threads));
    inside_->loop.post([in = inside_.get(), patience, &drained] {
      in->listeners.clear();
      for (const auto& thread : in->threads) {
        thread->drain(patience, [&drained] { drained.count_down(); });
      }
    });
    drained.wait();
    for (const auto& thread : inside_->threads) thread->join();
    inside_->rejected.clear();
    inside_->state.reset();
  });
}

void Server::inspect(Inspector look) {
  Inside* const in = inside_.get();
  const auto on_reports = [in, look = std::move(look)](std::vector<FrontReport> reports) {
    in->loop.post([in, look, others = std::move(reports)] {
      FrontReport sum = in->front().report(FrontReport::Detail::kWithCommands);
      for (const FrontReport& other : others) sum += other;
      look(in->front(), sum);
    });
  };
  in->loop.post([in, on_reports] {
    in->state->fronts()->ask<FrontReport>(
        &in->front(), [](Front& front) { return front.report(FrontReport::Detail::kWithCommands); },
        on_reports);
  });
}

void Server::on_wrong_password(std::string user, std::string address) {
  inside_->loop.post([in = inside_.get(), user = std::move(user), address = std::move(address)] {
    in->state->acl_log().on_wrong_password(user, address, "addr=" + address + " cmd=http",
                                           in->loop.now());
  });
}

bool Server::is_bootstrapped() const {
  return inside_->state->serves();
}

uint16_t Server::port() const {
  return inside_->limits.port;
}

std::string Server::address() const {
  return inside_->local_address;
}

std::optional<tls::Context> Server::tls_context() const {
  const std::lock_guard lock(inside_->context_copy_mutex);
  return inside_->context_copy;
}

std::string Server::tls_address() const {
  return inside_->tls_address;
}

}  // namespace ram::resp
