#include "http/server.h"

#include <microhttpd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdarg>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/address_list.h"
#include "base/callback_log.h"
#include "base/host.h"
#include "base/named_thread.h"
#include "base/own_descriptors.h"
#include "base/sized_thread.h"
#include "http/connection_limiter.h"
#include "http/tls_gateway.h"
#include "net/address.h"
#include "net/listening_socket.h"

namespace ram::http {
namespace {

constexpr std::string_view kOption = "--http-listen";
// The connection limit. Up to kExtraConnectionsMax more are accepted while evicted connections
// close.
constexpr size_t kConnectionsMax = 32;
constexpr unsigned kExtraConnectionsMax = 16;
// The idle timeout, both for reading a request and for writing its answer.
constexpr unsigned kSilenceSeconds = 10;

std::string_view view(const char* text) {
  return text == nullptr ? std::string_view() : std::string_view(text);
}

std::string_view header(MHD_Connection* connection, const char* name) {
  return view(MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name));
}

bool is_forwarded(MHD_Connection* connection) {
  return std::ranges::any_of(
      std::array{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-IP", "Via"},
      [connection](const char* name) { return !header(connection, name).empty(); });
}

Query query_of(MHD_Connection* connection) {
  const MHD_KeyValueIteratorN add = [](void* query, MHD_ValueKind, const char* name,
                                       size_t name_bytes, const char* value, size_t value_bytes) {
    static_cast<Query*>(query)->emplace(std::string_view(name, name_bytes),
                                        std::string_view(value, value_bytes));
    return MHD_YES;
  };
  Query query;
  (void)MHD_get_connection_values_n(connection, MHD_GET_ARGUMENT_KIND, add, &query);
  return query;
}

net::Endpoint peer_of(MHD_Connection* connection) {
  return net::Endpoint(
      *MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr);
}

MHD_Result send(MHD_Connection* connection, const Answer& answer) {
  // libmicrohttpd copies the body, and does not write to it.
  auto* const body = const_cast<char*>(answer.body.data());
  MHD_Response* const response =
      MHD_create_response_from_buffer(answer.body.size(), body, MHD_RESPMEM_MUST_COPY);
  if (response == nullptr) return MHD_NO;
  const auto say = [response](const char* name, const std::string& value) {
    (void)MHD_add_response_header(response, name, value.c_str());
  };
  say("Content-Type", std::string(answer.type));
  say("Connection", "close");
  say("Cache-Control", "no-store");
  say("X-Content-Type-Options", "nosniff");
  say("X-Frame-Options", "DENY");
  say("Referrer-Policy", "no-referrer");
  say("Cross-Origin-Resource-Policy", "same-origin");
  say("Cross-Origin-Opener-Policy", "same-origin");
  for (const auto& [name, value] : answer.headers) say(name.c_str(), value);
  const MHD_Result sent =
      MHD_queue_response(connection, static_cast<unsigned>(answer.code), response);
  MHD_destroy_response(response);
  return sent;
}

}  // namespace

// libmicrohttpd's thread at one socket or behind the TLS gateway, and its connections.
class Server::Door {
 public:
  // `lacks_tls`: as in Request.
  Door(Site& site, Log& log, bool lacks_tls)
      : site_(site), log_(log), lacks_tls_(lacks_tls), limiter_(kConnectionsMax) {}
  ~Door() {
    if (daemon_ != nullptr) MHD_stop_daemon(daemon_);
  }
  Door(const Door&) = delete;

  // Without a socket, it serves only the connections of add(). On failure it logs the reason, and
  // returns false.
  bool open(std::optional<net::ListeningSocket> socket);
  // Takes over `socket`. Any thread.
  void add(int socket, const net::Endpoint& peer) {
    (void)MHD_add_connection(daemon_, socket, &peer.raw(), peer.raw_size());
  }

 private:
  static Door& of(void* door) { return *static_cast<Door*>(door); }
  MHD_Result answer(MHD_Connection* connection, const char* path, const char* method);
  void change(MHD_Connection* connection, MHD_ConnectionNotificationCode change);
  void log(const char* format, va_list arguments);

  Site& site_;
  Log& log_;
  const bool lacks_tls_;
  ConnectionLimiter limiter_;
  MHD_Daemon* daemon_ = nullptr;
};

bool Server::Door::open(std::optional<net::ListeningSocket> socket) {
  const MHD_LogCallback on_line = [](void* door, const char* format, va_list arguments) {
    of(door).log(format, arguments);
  };
  const MHD_AccessHandlerCallback on_request =
      [](void* door, MHD_Connection* connection, const char* path, const char* method, const char*,
         const char*, size_t*, void**) { return of(door).answer(connection, path, method); };
  const MHD_NotifyConnectionCallback on_change = [](void* door, MHD_Connection* connection, void**,
                                                    MHD_ConnectionNotificationCode code) {
    of(door).change(connection, code);
  };
  const unsigned connections = kConnectionsMax + kExtraConnectionsMax;
  unsigned flags = MHD_USE_EPOLL_INTERNAL_THREAD | MHD_USE_ITC | MHD_USE_ERROR_LOG;
  if (!socket) flags |= MHD_USE_NO_LISTEN_SOCKET;
  const MHD_OPTION last_option = socket ? MHD_OPTION_LISTEN_SOCKET : MHD_OPTION_END;
  const BlockedSignals blocked;  // the daemon's thread inherits the mask
  daemon_ = MHD_start_daemon(
      flags, 0, nullptr, nullptr, on_request, this, MHD_OPTION_EXTERNAL_LOGGER, on_line, this,

      MHD_OPTION_NOTIFY_CONNECTION, on_change, this, MHD_OPTION_CONNECTION_LIMIT, connections,
      MHD_OPTION_CONNECTION_TIMEOUT, kSilenceSeconds, MHD_OPTION_THREAD_STACK_SIZE,
      thread_stack_bytes(), last_option, socket ? socket->descriptor() : MHD_INVALID_SOCKET,
      MHD_OPTION_END);
  if (daemon_ == nullptr) return false;
  if (socket) (void)socket->release();  // closed by the daemon
  return true;
}

// Answers once the request's headers have arrived. The body is never read.
MHD_Result Server::Door::answer(MHD_Connection* connection, const char* path, const char* method) {
  return send(connection, site_.answer({.method = view(method),
                                        .path = view(path),
                                        .host = header(connection, "Host"),
                                        .authorization = header(connection, "Authorization"),
                                        .is_near = peer_of(connection).is_loopback(),
                                        .address = peer_of(connection).text(),
                                        .is_forwarded = is_forwarded(connection),
                                        .query = query_of(connection),
                                        .lacks_tls = lacks_tls_}));
}

void Server::Door::change(MHD_Connection* connection, MHD_ConnectionNotificationCode change) {
  const int socket =
      MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
  if (change == MHD_CONNECTION_NOTIFY_CLOSED) return limiter_.leave(socket);
  close_in_children(socket);
  const int gone = limiter_.enter(socket, peer_of(connection).host());
  // The daemon reads the end of the stream, and closes the socket.
  if (gone != ConnectionLimiter::kNone) (void)shutdown(gone, SHUT_RDWR);
}

// Any client can cause these messages, so they are logged only at the debug level.
void Server::Door::log(const char* format, va_list arguments) {
  char line[256];
  (void)std::vsnprintf(line, sizeof line, format, arguments);
  const std::string_view text(line);
  log_.debug("http: " + std::string(text.substr(0, text.find('\n'))));
}

struct Server::Inside {
  Inside(Node& node, resp::Server& front, const ServerOptions& options)
      : log(Severity::kDebug, options.log), site(node, front, options.site) {}

  Status add_door(std::optional<net::ListeningSocket> socket, bool lacks_tls = false);
  Status add_gateway(const resp::Server& front, bool is_https_only);
  // Returns the port.
  Result<uint16_t> listen(const net::Address& at);

  CallbackLog log;
  Site site;
  std::string address;
  std::string advertised;
  std::vector<std::unique_ptr<Door>> doors;
  std::optional<TlsGateway> gateway;  // with a certificate; last, because it uses the doors
};

Status Server::Inside::add_door(std::optional<net::ListeningSocket> socket, bool lacks_tls) {
  doors.push_back(std::make_unique<Door>(site, log, lacks_tls));
  if (doors.back()->open(std::move(socket))) return {};
  return Status::unavailable(std::string(kOption) + ": the HTTP server cannot start; " +
                             std::string(kThreadLimitAdvice) +
                             ", or find the cause with --log-level debug");
}

// With --https-only, plain connections go to a second Door (a libmicrohttpd daemon).
Status Server::Inside::add_gateway(const resp::Server& front, bool is_https_only) {
  if (Status status = add_door(std::nullopt); !status.ok()) return status;
  if (is_https_only) {
    if (Status status = add_door(std::nullopt, /*lacks_tls=*/true); !status.ok()) return status;
  }
  if (Status status = net::Loop::check_room(); !status.ok()) return status;
  const auto serve = [this](int socket, const net::Endpoint& peer, bool has_tls) {
    (has_tls ? doors.front() : doors.back())->add(socket, peer);
  };
  gateway.emplace(log,
                  TlsGateway::Options{.connections_max = kConnectionsMax,
                                      .silence_max = std::chrono::seconds(kSilenceSeconds),
                                      .context = [&front] { return front.tls_context().value(); },
                                      .serve = serve});
  return {};
}

Result<uint16_t> Server::Inside::listen(const net::Address& at) {
  if (gateway) return gateway->listen(at, kOption);
  Result<std::vector<net::ListeningSocket>> sockets = net::listen_at(log, at, kOption);
  if (!sockets.ok()) return sockets.status();
  const uint16_t port = sockets->front().endpoint().port();
  for (net::ListeningSocket& socket : *sockets) {
    if (Status status = add_door(std::move(socket)); !status.ok()) return status;
  }
  return port;
}

Status Server::check(const ServerOptions& options) {
  for (const std::string& one : addresses_in(options.listen)) {
    const Result<net::Address> address = net::Address::parse(one);
    if (!address.ok()) {
      return Status::invalid(std::string(kOption) + ": " + address.status().message());
    }
  }
  if (options.advertise.empty()) return {};
  const Result<net::Address> advertised = net::Address::parse(options.advertise);
  if (!advertised.ok())
    return Status::invalid("--advertise-http: " + advertised.status().message());
  if (advertised->port != 0 && !is_wildcard(advertised->host)) return {};
  return Status::invalid("--advertise-http: a browser cannot open " + advertised->text() +
                         "; give the host and port at which browsers reach this node");
}

Result<std::unique_ptr<Server>> Server::start(Node& node, resp::Server& front,
                                              const ServerOptions& options) {
  if (Status status = check(options); !status.ok()) return status;
  auto inside = std::make_unique<Inside>(node, front, options);
  inside->advertised = options.advertise;
  if (front.tls_context()) {
    if (Status status = inside->add_gateway(front, options.https_only); !status.ok()) return status;
  }
  for (const std::string& one : addresses_in(options.listen)) {
    net::Address address = *net::Address::parse(one);
    const Result<uint16_t> port = inside->listen(address);
    if (!port.ok()) return port.status();
    address.port = *port;
    if (inside->address.empty()) inside->address = address.text();
  }
  std::string line = "page, metrics and probes at http://" + inside->address;
  if (inside->gateway) {
    if (Status status = inside->gateway->start(); !status.ok()) return status;
    line += " and https://" + inside->address;
    if (options.https_only) line += "; other machines need HTTPS, except for the probes";
  }
  inside->log.info(line);
  return std::unique_ptr<Server>(new Server(std::move(inside)));
}

Server::Server(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}

Server::~Server() = default;

const std::string& Server::address() const {
  return inside_->address;
}

std::string Server::link(std::string_view peer_address) const {
  if (inside_->advertised.empty()) return link_address(inside_->address, peer_address);
  return net::Address::parse(inside_->advertised)->text();
}

std::string link_address(std::string_view listen, std::string_view peer_address) {
  Result<net::Address> page = net::Address::parse(listen);
  const Result<net::Address> peer = net::Address::parse(peer_address);
  if (!page.ok() || !peer.ok()) return "";
  // A link to loopback would lead to the reader's own machine.
  if (page->is_loopback() && !peer->is_loopback()) return "";
  if (!is_wildcard(page->host)) return page->text();
  const bool only_ipv4 = page->host.find('.') != std::string::npos;
  if (only_ipv4 && peer->host.find(':') != std::string::npos) return "";
  page->host = peer->host;
  return page->text();
}

}  // namespace ram::http
