#include "ram/blocking.h"

#include <algorithm>
#include <shared_mutex>
#include <utility>

#include "api/batch_access.h"
#include "api/node_inside.h"
#include "api/server_port.h"
#include "api/table_access.h"
#include "node/blocking/waiters.h"

namespace ram {

// A Consumer as the node sees it. Hidden: as a member of Waiting it would be exported.
class [[gnu::visibility("hidden")]] Waiting::Inside final : public node::Waiter {
 public:
  Inside(const Table& table, Request request, std::shared_ptr<Consumer> consumer,
         Callback<Result<bool>> callback)
      : Waiter(std::move(request)),
        table_(table),
        node_(TableAccess::node(table)),
        runtime_(*TableAccess::inside(table).runtime),
        consumer_(std::move(consumer)),
        callback_(std::move(callback)) {}

  // From any thread, also after the node has gone.
  void post(node::Runtime::WaiterCall call) const {
    if (TableAccess::inside(table_).is_here().ok()) runtime_.change_waiter(std::move(call));
  }

  bool start() override {
    return consumer_->start(node_.moment());
  }
  void on_blocked() override {
    consumer_->on_blocked();
  }
  uint64_t available(std::string_view key) const override {
    return consumer_->available(node_.moment(), key);
  }
  Result<HeadroomBuffer> take(std::span<const std::string_view> keys) override {
    Batch batch = consumer_->take(node_.moment(), keys);
    expected_ = BatchAccess::expected_of(batch, runtime_.audience());
    const bool is_empty = batch.empty();
    Result<HeadroomBuffer> transaction = BatchAccess::take(std::move(batch));
    if (transaction.ok() && is_empty) return HeadroomBuffer();
    return transaction;
  }
  Result<bool> accept(const value::Reply& reply) override {
    Result<BatchResult> result = BatchAccess::result_of(reply, expected_);
    if (!result.ok()) return result.status();
    return consumer_->accept(std::move(*result));
  }
  std::string give_back() override {
    Batch batch = consumer_->give_back();
    if (batch.empty()) return {};
    const Result<HeadroomBuffer> transaction = BatchAccess::take(std::move(batch));
    return transaction.ok() ? std::string(transaction->view()) : std::string();
  }
  void done(const Result<bool>& result) override {
    std::exchange(callback_, nullptr)(result);
  }

 private:
  const Table table_;  // keeps the next two valid
  const Node& node_;
  node::Runtime& runtime_;
  const std::shared_ptr<Consumer> consumer_;
  Callback<Result<bool>> callback_;
  BatchAccess::Expected expected_;
};

void Waiting::stop() const {
  if (!inside_) return;
  inside_->post([waiter = inside_](const Status&, node::Waiters* waiters, Instant) {
    if (waiters != nullptr) waiters->stop(waiter);
  });
}

void Waiting::cancel() const {
  if (!inside_) return;
  inside_->post([waiter = inside_](const Status&, node::Waiters* waiters, Instant) {
    if (waiters != nullptr) waiters->cancel(waiter);
  });
}

Waiting wait_for_keys(const Table& table, std::shared_ptr<Consumer> consumer, KeyWait options,
                      Callback<Result<bool>> callback) {
  const auto& node = TableAccess::inside(table);
  if (!node.admits(callback)) return Waiting(nullptr);
  if (!consumer) {
    callback(Status::invalid("the consumer is null"));
    return Waiting(nullptr);
  }
  const Instant deadline = options.timeout ? node.runtime->after(*options.timeout) : kNever;
  node::Waiter::Request request{
      .table = std::string(table.name()),
      .keys = std::move(options.keys),
      .count = options.count,
      .group = std::move(options.group),
      .deadline = deadline,
      .barrier_deadline = std::max(deadline, node.deadline({})),
      .barrier_needs_quorum = options.reads == Reads::kQuorum || node.reads == Reads::kQuorum,
      .tries_once = dynamic_cast<const SingleTry*>(consumer.get()) != nullptr};
  auto waiter = std::make_shared<Waiting::Inside>(table, std::move(request), std::move(consumer),
                                                  std::move(callback));
  node.runtime->add_waiter([waiter](const Status& status, node::Waiters* waiters, Instant now) {
    status.ok() ? waiters->add(now, waiter) : waiter->done(status);
  });
  return Waiting(std::move(waiter));
}

}  // namespace ram
