#include "http/server.h"

#include <microhttpd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "base/address_list.h"
#include "base/callback_log.h"
#include "base/host.h"
#include "base/named_thread.h"
#include "http/connection_limiter.h"
#include "net/address.h"
#include "net/listening_socket.h"

namespace ram::http {
namespace {

constexpr std::string_view kOption = "--http-listen";
// Connections; those that come while others have to go are on top.
constexpr size_t kConnectionsMax = 32;
constexpr unsigned kComingMax = 16;
// For each piece of a request, and of an answer that is not taken.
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
  // It is copied, and so not written to.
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

// libmicrohttpd's thread at one socket, and who is there.
class Server::Door {
 public:
  Door(Site& site, Log& log) : site_(site), log_(log), limiter_(kConnectionsMax) {}
  ~Door() {
    if (daemon_ != nullptr) MHD_stop_daemon(daemon_);
  }
  Door(const Door&) = delete;

  // False: it cannot be; the log says why.
  bool open(net::ListeningSocket socket);

 private:
  static Door& of(void* door) { return *static_cast<Door*>(door); }
  MHD_Result answer(MHD_Connection* connection, const char* path, const char* method);
  void change(MHD_Connection* connection, MHD_ConnectionNotificationCode change);
  void log(const char* format, va_list arguments);

  Site& site_;
  Log& log_;
  ConnectionLimiter limiter_;
  MHD_Daemon* daemon_ = nullptr;
};

bool Server::Door::open(net::ListeningSocket socket) {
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
  const unsigned connections = kConnectionsMax + kComingMax;
  daemon_ = MHD_start_daemon(
      MHD_USE_EPOLL_INTERNAL_THREAD | MHD_USE_ITC | MHD_USE_ERROR_LOG, 0, nullptr, nullptr,
      on_request, this, MHD_OPTION_EXTERNAL_LOGGER, on_line, this, MHD_OPTION_LISTEN_SOCKET,
      socket.descriptor(), MHD_OPTION_NOTIFY_CONNECTION, on_change, this,
      MHD_OPTION_CONNECTION_LIMIT, connections, MHD_OPTION_CONNECTION_TIMEOUT, kSilenceSeconds,
      MHD_OPTION_THREAD_STACK_SIZE, thread_stack_bytes(), MHD_OPTION_END);
  if (daemon_ == nullptr) return false;
  (void)socket.release();  // closed by the daemon
  return true;
}

// With the head of a request: whatever follows it is not read.
MHD_Result Server::Door::answer(MHD_Connection* connection, const char* path, const char* method) {
  return send(connection, site_.answer({.method = view(method),
                                        .path = view(path),
                                        .host = header(connection, "Host"),
                                        .authorization = header(connection, "Authorization"),
                                        .is_near = peer_of(connection).is_loopback(),
                                        .address = peer_of(connection).text(),
                                        .is_forwarded = is_forwarded(connection),
                                        .query = query_of(connection)}));
}

void Server::Door::change(MHD_Connection* connection, MHD_ConnectionNotificationCode change) {
  const int socket =
      MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
  if (change == MHD_CONNECTION_NOTIFY_CLOSED) return limiter_.leave(socket);
  const int gone = limiter_.enter(socket, peer_of(connection).host());
  // The daemon sees its end, and closes it.
  if (gone != ConnectionLimiter::kNone) (void)shutdown(gone, SHUT_RDWR);
}

// What strangers cause is nobody's trouble.
void Server::Door::log(const char* format, va_list arguments) {
  char line[256];
  (void)std::vsnprintf(line, sizeof line, format, arguments);
  const std::string_view text(line);
  log_.debug("http: " + std::string(text.substr(0, text.find('\n'))));
}

struct Server::Inside {
  Inside(Node& node, resp::Server& front, const ServerOptions& options)
      : log(Severity::kDebug, options.log), site(node, front, options.site) {}

  CallbackLog log;
  Site site;
  std::string address;
  std::string advertised;
  std::vector<std::unique_ptr<Door>> doors;
};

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
  for (const std::string& one : addresses_in(options.listen)) {
    net::Address address = *net::Address::parse(one);
    Result<std::vector<net::ListeningSocket>> sockets =
        net::listen_at(inside->log, address, kOption);
    if (!sockets.ok()) return sockets.status();
    address.port = sockets->front().endpoint().port();
    if (inside->address.empty()) inside->address = address.text();
    for (net::ListeningSocket& socket : *sockets) {
      inside->doors.push_back(std::make_unique<Door>(inside->site, inside->log));
      if (inside->doors.back()->open(std::move(socket))) continue;
      return Status::unavailable(std::string(kOption) + ": " + address.text() +
                                 " cannot be served; --log-level debug says why");
    }
  }
  inside->log.info("page, metrics and probes at http://" + inside->address);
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
