#include "server/service.h"

#include <utility>

#include "access/users.h"
#include "api/server_port.h"
#include "resp/registry/access_request.h"
#include "server/server_status.h"

namespace ram::server {

Result<std::unique_ptr<Service>> Service::start(Plan plan) {
  for (const Listening& part : listeners_of(plan.options)) {
    if (Status taken = check_port_is_free(part); !taken.ok()) return taken;
  }
  const auto status = std::make_shared<SharedServerStatus>();  // shared: with both threads
  plan.options.server_status = [status] { return status->get(); };
  const auto passwords = plan.options.password_file.empty() ? nullptr : plan.passwords;
  plan.front.limits.on_sweep = [status, passwords](uint64_t commands_per_second, size_t clients) {
    status->set_load(commands_per_second, clients);
    if (passwords != nullptr) passwords->look();
  };
  if (passwords != nullptr) {
    plan.front.limits.password_reload_failure = [passwords] { return passwords->reload_failure(); };
  }

  std::unique_ptr<Service> service(new Service());
  const NodeOptions& node_options = plan.options;
  Result<std::unique_ptr<Node>> started = start_shard_node(
      node_options, plan.shard, plan.memory, /*has_password_file=*/passwords != nullptr);
  if (!started.ok()) return started.status();
  service->node_ = std::move(*started);
  Node& node = *service->node_;

  const auto users = std::make_shared<access::Users>(node, resp::catalogue());
  plan.page.site.users = plan.front.limits.users = users;
  plan.passwords->tell(users);
  plan.front.before_serving = [&node] { wait_while_listening(node); };
  Result<std::unique_ptr<resp::Server>> front = resp::Server::start(node, std::move(plan.front));
  if (!front.ok()) return front.status();
  service->front_ = std::move(*front);

  if (plan.page.listen.empty()) return service;
  Result<std::unique_ptr<http::Server>> page =
      http::Server::start(node, *service->front_, plan.page);
  if (!page.ok()) return page.status();
  service->page_ = std::move(*page);
  service->http_address_ = service->page_->address();
  status->set_http(service->page_->link(node.address()));
  return service;
}

void Service::close_ports() {
  std::call_once(closed_, [this] {
    page_.reset();  // it asks the RESP server for metrics
    front_->stop();
  });
}

}  // namespace ram::server
