#include "ram/list.h"

#include <memory>
#include <stop_token>
#include <utility>

#include "api/collection_access.h"
#include "ram/blocking.h"
#include "value/collections/list.h"

namespace ram {
namespace {

using MaybeElement = std::optional<std::string>;
using ListElements = std::vector<std::string>;

auto look_at_list_index(int64_t index) {
  return [index](const View& list) -> MaybeElement {
    const std::optional<uint64_t> position = value::list_position(index, list.size());
    if (!position) return std::nullopt;
    return std::string(list.at(*position).value);
  };
}

auto look_at_list_range(int64_t first, int64_t last) {
  return [first, last](const View& list) {
    const value::ListRange range = value::list_range(first, last, list.size());
    ListElements elements;
    elements.reserve(range.count);
    list.for_each(range.first, Direction::kForward, [&](const Element& element) {
      if (elements.size() == range.count) return false;
      elements.emplace_back(element.value);
      return true;
    });
    return elements;
  };
}

Batch list_push(const List& list, ListEnd end, const std::vector<std::string_view>& elements) {
  return std::move(Batch().list(list.table().name(), list.key()).push(end, elements));
}
Batch list_pop(const List& list, ListEnd end) {
  return std::move(Batch().list(list.table().name(), list.key()).pop(end));
}

uint64_t list_length_in(const Answer& answer) {
  return static_cast<uint64_t>(answer.number);
}
MaybeElement list_element_in(Answer&& answer) {
  return std::move(answer.value);
}

// Sends `batch`, whose last answer is the element. With `repair`, the first is its end_time().
class OneElement final : public Consumer {
 public:
  OneElement(List list, Batch batch, std::optional<ListEnd> repair)
      : list_(std::move(list)), batch_(std::move(batch)), repair_(repair) {}

  bool start(const Moment& moment) override { return !check_kind(list_, view(moment)).ok(); }
  uint64_t available(const Moment& moment, std::string_view) const override {
    const View list = view(moment);
    return list.kind() == Kind::kList ? list.size() : 0;
  }
  Batch take(const Moment&, std::span<const std::string_view>) override { return batch_; }
  bool accept(BatchResult result) override {
    if (result.outcome != Outcome::kApplied) return true;
    end_time_ = result.answers.front().number;
    element_ = std::move(result.answers.back().value);
    return element_.has_value();
  }
  Batch give_back() override {
    if (!element_ || !repair_) return {};
    const std::string_view table = list_.table().name();
    const std::string_view element = *element_;
    return give_back_to(
        table, list_.key(), end_time_, element.size(),
        [&, end = *repair_](Batch& batch) { batch.list(table, list_.key()).push(end, {element}); });
  }

  // Requires: it was served.
  List::Popped result() {
    if (element_) return std::move(element_);
    return Status::invalid("a key of this call holds another kind of value than a list");
  }

 private:
  View view(const Moment& moment) const { return moment.find(list_.table().name(), list_.key()); }

  const List list_;
  const Batch batch_;
  const std::optional<ListEnd> repair_;
  MaybeElement element_;
  int64_t end_time_ = 0;
};

// `repair`: the end at which an element is pushed back if it arrives after an unknown outcome.
List::Popped wait_for_one(const List& list, Batch batch, std::optional<ListEnd> repair,
                          const WaitOptions& options) {
  if (Status refused = TableAccess::inside(list.table()).may_block(); !refused.ok()) return refused;
  const auto consumer = std::make_shared<OneElement>(list, std::move(batch), repair);
  CallWaiter<Result<bool>> ended;
  const Waiting waiting = wait_for_keys(
      list.table(), consumer, {.keys = {list.key()}, .group = "list", .timeout = options.timeout},
      [&ended](Result<bool> served) { ended.set(std::move(served)); });
  const std::stop_callback on_stop(options.stop, [&waiting] { waiting.stop(); });
  const Result<bool> served = ended.wait();
  if (!served.ok()) return served.status();
  return *served ? consumer->result() : List::Popped(MaybeElement());
}

}  // namespace

List Table::list(std::string_view key) const {
  return {node_->table(name_), key};
}

List::Popped List::get(int64_t index, ReadOptions options) const {
  return read_collection<MaybeElement>(*this, options, look_at_list_index(index));
}
void List::get(int64_t index, ReadOptions options, Callback<Popped> callback) const {
  read_collection<MaybeElement>(*this, options, look_at_list_index(index), std::move(callback));
}

Result<std::vector<std::string>> List::range(int64_t first, int64_t last,
                                             ReadOptions options) const {
  return read_collection<ListElements>(*this, options, look_at_list_range(first, last));
}
void List::range(int64_t first, int64_t last, ReadOptions options,
                 Callback<Result<std::vector<std::string>>> callback) const {
  read_collection<ListElements>(*this, options, look_at_list_range(first, last),
                                std::move(callback));
}

Result<uint64_t> List::push(ListEnd end, const std::vector<std::string_view>& elements,
                            WriteOptions options) {
  return edit_collection<uint64_t>(*this, list_push(*this, end, elements), options, list_length_in);
}
void List::push(ListEnd end, const std::vector<std::string_view>& elements, WriteOptions options,
                Callback<Result<uint64_t>> callback) {
  edit_collection<uint64_t>(*this, list_push(*this, end, elements), options, list_length_in,
                            std::move(callback));
}

List::Popped List::pop(ListEnd end, WriteOptions options) {
  return edit_collection<MaybeElement>(*this, list_pop(*this, end), options, list_element_in);
}
void List::pop(ListEnd end, WriteOptions options, Callback<Popped> callback) {
  edit_collection<MaybeElement>(*this, list_pop(*this, end), options, list_element_in,
                                std::move(callback));
}

List::Popped List::wait_pop(ListEnd end, const WaitOptions& options) {
  Batch batch;
  batch.end_time(table().name(), key()).list(table().name(), key()).pop(end);
  return wait_for_one(*this, std::move(batch), end, options);
}

List::Popped List::wait_move(ListEnd from, std::string_view destination, ListEnd to,
                             const WaitOptions& options) {
  Batch batch;
  batch.list(table().name(), key()).move(from, destination, to);
  return wait_for_one(*this, std::move(batch), std::nullopt, options);
}

}  // namespace ram
