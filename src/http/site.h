// The HTTP endpoints and their access control, independent of the transport.
//
//   /            the page                       /health   200: this node's threads answer
//   /status.json what the page shows            /ready    200: it serves reads and writes
//   /metrics     for Prometheus
//   /data        the data view, and /data.json what it shows (data_view.h)
//
// All endpoints are read-only, and accept only GET and HEAD. /health and /ready also accept
// OPTIONS; they need no login, and show only the node's state. The other endpoints show as much as
// INFO does, so they need a user who may run INFO. The user authenticates with a password; while no
// password is required, any client on this machine has access. A node that is not ready may not
// know its users, so its /metrics shows its health without a login.
//
// A foreign web page must not read these endpoints through the browser of a user who has access.
// The same-origin policy prevents that, except after DNS rebinding. So a request without a password
// is refused if its Host header is not a name of this node. An IP address is always accepted.
//
// Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "access/users.h"
#include "http/answer.h"
#include "http/event_log.h"
#include "http/overview.h"
#include "http/query.h"
#include "http/status_snapshot.h"
#include "ram/node.h"
#include "resp/server.h"

namespace ram::http {

struct Request {
  std::string_view method;
  std::string_view path;
  std::string_view host;           // the Host header; empty: none was sent
  std::string_view authorization;  // the header; empty: none
  bool is_near = true;             // from this machine
  std::string address;             // the client's address
  bool is_forwarded = false;       // has a header that proxies add
  Query query = {};
  bool lacks_tls = false;  // it came as plain HTTP, although the node has --https-only
};

struct SiteOptions {
  // The host names of this node, besides its IP addresses. Each is HOST:PORT or HOST.
  std::vector<std::string> hosts;
  // The node's users.
  std::shared_ptr<const access::Users> users;
  // Other machines have access too, while no password is required.
  bool insecure = false;
  // Other machines may see keys and values, too.
  bool shares_data = false;
};

class Site {
 public:
  // `node` and `front` outlive this object, and `front` keeps running until it is destroyed.
  Site(Node& node, resp::Server& front, const SiteOptions& options);

  // A request and its user. `user` is null for a page that needs no login.
  struct Visit {
    const Request& request;
    std::shared_ptr<const access::User> user;
  };

  // An endpoint.
  struct Page {
    std::string_view path;
    bool is_for_anybody;
    Answer (Site::*get)(const Visit& visit);
  };
  static std::span<const Page> pages();

  // Blocks, for two seconds at most.
  Answer answer(const Request& request);

 private:
  Answer page(const Visit& visit);
  Answer data(const Visit& visit);
  Answer metrics(const Visit& visit);
  Answer overview(const Visit& visit);
  Answer health(const Visit& visit);
  Answer readiness(const Visit& visit);
  // Sets the visit's user, or returns the refusal.
  std::optional<Answer> refuse_unauthorized(Visit& visit) const;
  // Returns nullopt if the node is ready, or does not answer.
  std::optional<Answer> metrics_without_login();
  bool is_own(std::string_view host) const;
  bool shows_data(const Request& request) const;
  SlowLogAccess slow_log_access(const Visit& visit) const;

  Node& node_;
  resp::Server& front_;
  StatusCollector collector_;
  const std::shared_ptr<EventLog> events_;
  const std::shared_ptr<const access::Users> users_;
  const bool insecure_;
  const bool shares_data_;
  std::vector<std::string> hosts_;
};

}  // namespace ram::http
