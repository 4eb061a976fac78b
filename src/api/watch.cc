// What a node pushes to the application: changes for watches, and events.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/node_inside.h"
#include "api/server_port.h"
#include "api/table_access.h"
#include "changes/index.h"
#include "changes/page.h"
#include "ram/node.h"
#include "runtime/listening.h"

namespace ram {
namespace {

Status no_listener() {
  return Status::invalid("the listener is empty; pass a function");
}

}  // namespace

Result<Watch> Node::Inside::watch(changes::Topic topic, Callback<Result<Change>> listener,
                                  const WatchOptions& options) const {
  if (Status here = is_here(); !here.ok()) return here;
  if (!listener) return no_listener();
  const bool may_wait = !options.timeout || *options.timeout > Duration::zero();
  if (options.after && may_wait && runtime->watches().history().is_ahead(*options.after)) {
    const Status fenced = pass(passage_of_all(Reads::kLocal), {.timeout = options.timeout});
    if (!fenced.ok()) return fenced;
    // A write is visible to reads shortly before it is in the history. Between passes it is in
    // both.
    if (!runtime->on_own_thread() && runtime->watches().history().is_ahead(*options.after)) {
      const Status passed = wait_for<Status>([this](Callback<Status> done) {
        runtime->look([done = std::move(done)](const Status& status, auto, auto) { done(status); });
      });
      if (!passed.ok()) return passed;
    }
  }
  return worded(runtime->watch(std::move(topic), options.after, std::move(listener)));
}

Result<Watch> Node::watch(Callback<Result<Change>> listener, WatchOptions options) {
  return inside_->watch({}, std::move(listener), options);
}

Place Node::place() const {
  return inside_->home.is_elsewhere() ? Place() : inside_->runtime->watches().history().now();
}

Status read_changes(const Node& node, ChangePage& page, size_t skipped_max,
                    FunctionRef<void(const Change&)> add) {
  return changes::fill_page(TableAccess::inside(node).runtime->watches().history(), page,
                            skipped_max, add);
}

Result<Watch> Table::watch(std::string_view key, Callback<Result<Change>> listener,
                           WatchOptions options) const {
  return node_->inside_->watch({.table = name_, .key = std::string(key), .is_prefix = false},
                               std::move(listener), options);
}
Result<Watch> Table::watch_prefix(std::string_view prefix, Callback<Result<Change>> listener,
                                  WatchOptions options) const {
  return node_->inside_->watch({.table = name_, .key = std::string(prefix)}, std::move(listener),
                               options);
}

Result<Listening> Node::listen(std::function<void(const Event&)> listener) {
  if (Status here = inside_->is_here(); !here.ok()) return here;
  if (!listener) return no_listener();
  auto listening = inside_->runtime->listen(std::move(listener));
  if (!listening.ok()) return listening.status();
  return Listening(*std::move(listening));
}

Status Node::on_event(std::function<void(const Event&)> listener) {
  if (Status here = inside_->is_here(); !here.ok()) return here;
  if (!listener) return no_listener();
  return inside_->runtime->listen(std::move(listener)).status();
}

}  // namespace ram
