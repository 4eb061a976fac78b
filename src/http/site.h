// Who is answered what over HTTP, whatever carries it.
//
//   /            the page                       /health   200: this node's threads answer
//   /status.json what the page shows            /ready    200: it serves reads and writes
//   /metrics     for Prometheus
//   /data        the data view, and /data.json what it shows (data_view.h)
//
// Nothing here changes anything: GET and HEAD are all there is. /health and /ready also take
// OPTIONS, and tell everybody the state, and no more. The rest is for who may run INFO, which says
// as much: a user with his password, or, while nobody is asked for one, whoever is on this machine.
// A node that is not ready may not know its users, so its /metrics shows everybody its health.
//
// A page of a stranger must not read that through the browser of somebody who may: browsers keep it
// from that as long as it comes from another host, so who showed no password is refused a host that
// this node does not know for its own (DNS rebinding). An IP address is always fine.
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
  std::string_view host;           // as the browser has it; empty: none was sent
  std::string_view authorization;  // the header; empty: none
  bool is_near = true;             // from this machine
  std::string address;             // whose it is
  bool is_forwarded = false;       // has a header that proxies add
  Query query = {};
  bool lacks_tls = false;  // it came as plain HTTP, although the node has --https-only
};

struct SiteOptions {
  // What this node is called, beside its IP addresses; HOST:PORT or a host alone.
  std::vector<std::string> hosts;
  // Of the node.
  std::shared_ptr<const access::Users> users;
  // Other machines may look, too, while nobody is asked for a password.
  bool insecure = false;
  // Other machines may see keys and values, too.
  bool shares_data = false;
};

class Site {
 public:
  // Node and front outlive this, and the front is not stopped before.
  Site(Node& node, resp::Server& front, const SiteOptions& options);

  // A request, and its user. Pages for anybody have no user.
  struct Visit {
    const Request& request;
    std::shared_ptr<const access::User> user;
  };

  // What there is.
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
  std::optional<Answer> refuse_stranger(Visit& visit) const;
  // Nothing: the node is ready, or does not answer.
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
