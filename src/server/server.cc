#include "ram/server.h"

#include <utility>

#include "api/server_port.h"
#include "base/home_process.h"
#include "base/own_descriptors.h"
#include "options/field_names.h"
#include "server/plan.h"
#include "server/service.h"

namespace ram {

// Hidden: as a member of Server it would be exported from the shared library.
struct [[gnu::visibility("hidden")]] Server::Inside {
  const HomeProcess home;
  std::unique_ptr<server::Service> service;
};

Result<std::unique_ptr<Server>> Server::start(ServerOptions options) {
  keep_standard_descriptors();
  Result<server::Plan> plan = server::make_plan(std::move(options));
  if (!plan.ok()) return with_field_names(plan.status());
  Result<std::unique_ptr<server::Service>> service = server::Service::start(std::move(*plan));
  if (!service.ok()) return with_field_names(service.status());
  wait_while_listening((*service)->node());
  auto inside = std::make_unique<Inside>();
  inside->service = std::move(*service);
  return std::unique_ptr<Server>(new Server(std::move(inside)));
}

Server::Server(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}

Server::~Server() {
  if (inside_->home.is_elsewhere() || exits_in_callback(node())) {
    // A child of fork() has none of the threads, and a callback runs in one: neither can join them.
    [[maybe_unused]] static const Inside* volatile kept = nullptr;  // for leak checkers
    kept = inside_.release();
    return;
  }
  if (stop().code() == Code::kInvalid) detail::abort_with(kDestroyedInCallback, {});
}

Node& Server::node() {
  return inside_->service->node();
}

Status Server::stop() {
  inside_->service->front().redirect_clients();
  Status left = node().stop();
  // In a callback and in a child of fork(), the node has refused and still runs.
  if (left.code() == Code::kInvalid || inside_->home.is_elsewhere()) return left;
  inside_->service->close_ports();
  return left;
}

std::string Server::address() const {
  return inside_->service->front().address();
}

std::string Server::tls_address() const {
  return inside_->service->front().tls_address();
}

std::string Server::http_address() const {
  return inside_->service->http_address();
}

}  // namespace ram
