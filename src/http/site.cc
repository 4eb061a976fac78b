#include "http/site.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <random>
#include <utility>

#include "http/authorization.h"
#include "http/data_view.h"
#include "http/metrics.h"
#include "http/overview.h"
#include "http/page.h"
#include "net/address.h"
#include "resp/admin/health.h"

namespace ram::http {
namespace {

constexpr std::chrono::milliseconds kBarrierTimeout{500};

// Returns the canonical host of HOST:PORT or HOST. Empty if `text` has neither form.
std::string host_of(std::string_view text) {
  for (const std::string& whole : {std::string(text), std::string(text) + ":80"}) {
    const Result<net::Address> address = net::Address::parse(whole);
    if (address.ok()) return address->canonical().host;
  }
  return "";
}

// A proxy on this machine makes remote requests arrive by loopback. Most proxies pass on the host
// name or add a header.
bool is_local(const Request& request) {
  const net::Address host{.host = host_of(request.host), .port = 80};
  return request.is_near && !request.is_forwarded && (request.host.empty() || host.is_loopback());
}

// Only the page's own style and script carry the nonce, so the browser runs no injected code.
std::string make_nonce() {
  std::random_device device;  // tidy: chance: nobody may guess it
  char text[33];
  std::snprintf(text, sizeof text, "%08x%08x%08x%08x", device(), device(), device(), device());
  return text;
}

}  // namespace

Site::Site(Node& node, resp::Server& front, const SiteOptions& options)
    : node_(node),
      front_(front),
      collector_(node, front),
      events_(EventLog::of(node)),
      users_(options.users),
      insecure_(options.insecure),
      shares_data_(options.shares_data) {
  for (const std::string& host : options.hosts) hosts_.push_back(host_of(host));
  std::erase(hosts_, "");
}

bool Site::is_own(std::string_view host) const {
  const std::string bare = host_of(host);
  const net::Address address{.host = bare, .port = 80};
  return address.is_loopback() || !net::Endpoint::literal(address).empty() ||
         std::ranges::find(hosts_, bare) != hosts_.end();
}

bool Site::shows_data(const Request& request) const {
  return shares_data_ || is_local(request);
}

// SLOWLOG does not say in which table a key is, so keys are for users who may read them all.
SlowLogAccess Site::slow_log_access(const Visit& visit) const {
  const access::Catalogue& catalogue = users_->catalogue();
  if (!visit.user->may_run("slowlog|get", catalogue)) return SlowLogAccess::kNone;
  const access::Request all_keys{
      .command = catalogue.find("slowlog|get").value_or(0), .all_tables = true, .all_keys = true};
  const bool may_read = visit.user->rights.check(all_keys).denial == access::Denial::kNone;
  return may_read && shows_data(visit.request) ? SlowLogAccess::kKeys : SlowLogAccess::kCommands;
}

std::span<const Site::Page> Site::pages() {
  static constexpr Page kPages[] = {
      {"/", false, &Site::page},
      {"/data", false, &Site::page},
      {"/data.json", false, &Site::data},
      {"/metrics", false, &Site::metrics},
      {"/status.json", false, &Site::overview},
      {"/health", true, &Site::health},
      {"/ready", true, &Site::readiness},
  };
  return kPages;
}

Answer Site::page(const Visit& visit) {
  constexpr std::string_view kPlace = "{nonce}";
  const std::string nonce = make_nonce();
  std::string body(visit.request.path == "/" ? kPage : kDataPage);
  for (size_t at = 0; (at = body.find(kPlace, at)) != std::string::npos;) {
    body.replace(at, kPlace.size(), nonce);
  }
  return {.type = "text/html; charset=utf-8",
          .body = std::move(body),
          .headers = {{"Content-Security-Policy",
                       "default-src 'none'; connect-src 'self'; img-src data:; script-src 'nonce-" +
                           nonce + "'; style-src 'nonce-" + nonce +
                           "'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"}}};
}

Answer Site::data(const Visit& visit) {
  if (!shows_data(visit.request)) {
    return one_line(403,
                    "keys and values are shown only on this node's own machine, at a loopback "
                    "address; start the node with --http-data to show them elsewhere");
  }
  const Status barrier = node_.fence({.timeout = kBarrierTimeout});
  if (!access::are_users_known(barrier, node_.moment().revision() != 0)) {
    return one_line(503, barrier.message());
  }
  // The node may have loaded its users since the first check.
  Visit current{visit.request, nullptr};
  if (std::optional<Answer> refusal = refuse_unauthorized(current)) return *std::move(refusal);
  // Without a quorum the data is still worth a look, so a failure only marks the answer.
  return view_data(node_, *current.user, users_->catalogue(), visit.request.query, !barrier.ok());
}

Answer Site::metrics(const Visit& visit) {
  const Result<std::shared_ptr<const StatusSnapshot>> snapshot = collector_.collect();
  if (!snapshot.ok()) return one_line(503, snapshot.status().message());
  return {.type = kMetricsType, .body = metrics_text(**snapshot, visit.user->rights)};
}

std::optional<Answer> Site::metrics_without_login() {
  const Result<std::shared_ptr<const StatusSnapshot>> snapshot = collector_.collect();
  if (!snapshot.ok() || resp::serves_keys((*snapshot)->node)) return std::nullopt;
  return Answer{.type = kMetricsType, .body = health_metrics_text(**snapshot)};
}

Answer Site::overview(const Visit& visit) {
  const Result<std::shared_ptr<const StatusSnapshot>> snapshot = collector_.collect();
  if (!snapshot.ok()) return one_line(503, snapshot.status().message());
  return {.type = "application/json",
          .body = overview_json(**snapshot, events_->latest(), slow_log_access(visit))};
}

Answer Site::health(const Visit&) {
  const Result<std::shared_ptr<const StatusSnapshot>> snapshot = collector_.collect();
  if (!snapshot.ok()) return one_line(503, "no answer");
  return one_line(200, std::string(state_name((*snapshot)->node.state)));
}

Answer Site::readiness(const Visit&) {
  const Result<std::shared_ptr<const StatusSnapshot>> snapshot = collector_.collect();
  if (!snapshot.ok()) return one_line(503, "no answer");
  const NodeStatus& node = (*snapshot)->node;
  if (resp::serves_keys(node)) return one_line(200, state_name(node.state));
  return one_line(503,
                  resp::is_up(node) ? (*snapshot)->shard.state_name(node) : state_name(node.state));
}

std::optional<Answer> Site::refuse_unauthorized(Visit& visit) const {
  const Request& request = visit.request;
  std::optional<Login> login = read_authorization(request.authorization);
  if (login && login->name.empty()) login->name = access::kDefaultUser;
  const bool anybody = users_->lets_anybody_in();
  std::shared_ptr<const access::User>& user = visit.user;
  // While `default` needs no password, its name proves nothing.
  if (login && !(anybody && login->name == access::kDefaultUser)) {
    user = users_->log_in(login->name, login->password);
    if (user == nullptr) front_.on_wrong_password(login->name, request.address);
  } else if (anybody) {
    if (!request.is_near && !insecure_) {
      return one_line(
          403,
          "no password is set, so only this machine has access; start the node with "
          "--password-file, or with --insecure if everyone who can reach it is trusted");
    }
    if (!request.host.empty() && !is_own(request.host)) {
      return one_line(421,
                      "unknown host name; use the IP address of this node, or put the name in "
                      "--advertise-http");
    }
    user = users_->find(access::kDefaultUser);
  }
  if (user == nullptr) {
    Answer answer =
        one_line(401, "authenticate with the name and password of a user of this cluster");
    answer.headers["WWW-Authenticate"] = R"(Basic realm="ram", charset="UTF-8")";
    return answer;
  }
  if (user->may_run("info", users_->catalogue())) return std::nullopt;
  return one_line(403, "this user may not run INFO, and so may not see this page");
}

Answer Site::answer(const Request& request) {
  const auto page = std::ranges::find(pages(), request.path, &Page::path);
  const bool is_probe = page != pages().end() && page->is_for_anybody;
  // HAProxy's health checks send OPTIONS by default.
  if (request.method != "GET" && request.method != "HEAD" &&
      !(is_probe && request.method == "OPTIONS")) {
    Answer answer = one_line(405, "only GET and HEAD: nothing can be changed here");
    answer.headers["Allow"] = is_probe ? "GET, HEAD, OPTIONS" : "GET, HEAD";
    return answer;
  }
  // A proxy on this machine may end TLS itself, so its headers do not matter here.
  if (request.lacks_tls && !is_probe && !request.is_near) {
    return one_line(403,
                    "this node has a certificate, so it takes no password over plain HTTP; use "
                    "https:// with the same address, or start the node with --https-only=false");
  }
  Visit visit{request, nullptr};
  if (std::optional<Answer> refusal = is_probe ? std::nullopt : refuse_unauthorized(visit)) {
    if (refusal->code != 401 || request.path != "/metrics") return *std::move(refusal);
    return metrics_without_login().value_or(*std::move(refusal));
  }
  if (page != pages().end()) return (this->*page->get)(visit);
  return one_line(404, "there are /, /data, /metrics, /status.json, /health and /ready");
}

}  // namespace ram::http
