#include "ram/reservation.h"

#include <memory>
#include <shared_mutex>
#include <utility>

#include "api/node_inside.h"
#include "api/table_access.h"
#include "ram/node.h"

namespace ram {
namespace {

const auto& inside_of_node(Node& node) {
  return TableAccess::inside(node);
}

}  // namespace

struct [[gnu::visibility("hidden")]] Reservation::Inside {
  Inside(Node & of, Nonce number)
      : table(of.table({})), node(TableAccess::node(table)), id(number) {}
  Inside(const Inside&) = delete;
  Inside& operator=(const Inside&) = delete;
  ~Inside() {
    release();
  }

  node::Runtime& runtime() const {
    return *inside_of_node(node).runtime;
  }

  void release() {
    if (std::exchange(is_released, true)) return;
    if (inside_of_node(node).is_here().ok()) runtime().release(id);
  }

  const Table table;  // keeps `node` valid
  Node& node;
  const Nonce id;
  bool is_released = false;
};

Reservation::Reservation(std::unique_ptr<Inside> inside) : inside_(std::move(inside)) {}
Reservation::Reservation(Reservation&& other) noexcept = default;
Reservation& Reservation::operator=(Reservation&& other) noexcept = default;
Reservation::~Reservation() = default;

Result<Reservation> Reservation::request(Node& node, const ReservationOptions& options) {
  return inside_of_node(node).wait_for<Result<Reservation>>(
      [&](auto callback) { request(node, options, std::move(callback)); });
}

void Reservation::request(Node& node, const ReservationOptions& options,
                          Callback<Result<Reservation>> callback) {
  const auto& inside = inside_of_node(node);
  if (!inside.admits(callback)) return;
  const Nonce id = inside.runtime->next_reservation_id();
  inside.runtime->reserve(
      {.id = id,
       .run_time = options.run_time,
       .conflicts = options.conflicts,
       .deadline = inside.deadline(options.timeout),
       .done = [&node, id, callback = std::move(callback)](const Status& status) {
         if (status.ok()) {
           callback(Reservation(std::make_unique<Inside>(node, id)));
         } else {
           callback(status);
         }
       }});
}

void Reservation::run(const std::function<void()>& function) const {
  const node::Runtime::ReservedWrites scope(inside_->runtime(), {.id = inside_->id});
  function();
}

Result<BatchResult> Reservation::commit(Batch batch, WriteOptions options) {
  return inside_of_node(inside_->node).wait_for<Result<BatchResult>>([&](auto callback) {
    commit(std::move(batch), options, std::move(callback));
  });
}

void Reservation::commit(Batch batch, WriteOptions options,
                         Callback<Result<BatchResult>> callback) {
  // The callback may destroy this object before the call returns.
  Inside ending(inside_->node, inside_->id);
  inside_->is_released = true;
  const node::Runtime::ReservedWrites scope(ending.runtime(),
                                            {.id = ending.id, .is_prepared = true});
  ending.node.commit(std::move(batch), options, std::move(callback));
}

}  // namespace ram
