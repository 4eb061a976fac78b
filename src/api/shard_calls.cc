
#include <utility>

#include "api/server_port.h"
#include "api/table_access.h"
#include "base/shard_admin.h"
#include "runtime/runtime.h"

namespace ram {

Result<std::unique_ptr<Node>> start_shard_node(NodeOptions options, ShardFlags shard,
                                               ProcessMemory memory, bool has_password_file) {
  return TableAccess::start_node(std::move(options), std::move(shard), std::move(memory),
                                 has_password_file);
}

Status check_node_options(const NodeOptions& options, const ShardFlags& shard) {
  return node::Runtime::check(options, shard);
}

void copy_fixed_options(const Node& node, NodeOptions& options) {
  TableAccess::inside(node).runtime->copy_fixed_options(options);
}

void ask_shard_report(const Node& node, const std::function<void(Result<ShardReport>)>& done) {
  const auto& inside = TableAccess::inside(node);
  inside.runtime->shard_report(inside.deadline({}), done);
}

void send_shard_request(const Node& node, const ShardRequest& request,
                        const std::function<void(Status)>& done) {
  const auto& inside = TableAccess::inside(node);
  inside.runtime->shard_admin(request, inside.deadline({}), done);
}

}  // namespace ram
