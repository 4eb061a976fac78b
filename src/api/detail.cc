// The part of ram::Detail that needs a running node.
#include "api/detail.h"

#include <utility>

#include "api/frozen_keys.h"
#include "api/node_inside.h"
#include "api/table_access.h"

namespace ram {

void Detail::with_frozen_keys(Node& node, std::shared_ptr<const void> user, UseFrozenKeys use) {
  node::Runtime& runtime = *TableAccess::inside(node).runtime;
  runtime.look([&runtime, user = std::move(user), use = std::move(use)](
                   const Status& status, const node::NodeCore*, Instant) {
    status.ok() ? use_frozen_keys(runtime.writable_slot(), user, use) : use(status, nullptr);
  });
}

}  // namespace ram
