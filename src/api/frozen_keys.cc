#include "api/frozen_keys.h"

#include <utility>

#include "base/limits.h"
#include "machine/shard_table.h"
#include "ram/status.h"
#include "store/reading.h"
#include "value/frozen_keys.h"
#include "value/kind.h"
#include "value/tables/beam_catalog.h"

namespace ram {
namespace {

class KeysOfView final : public value::FrozenKeys {
 public:
  KeysOfView(store::StoreSlot& slot, store::FrozenView& view)
      : slot_(slot), store_(slot.current()), view_(view) {}

  std::vector<std::string> tables() const override {
    std::vector<std::string> names;
    store_.for_each_table([&](const store::Table& table) { names.emplace_back(table.name()); });
    return names;
  }
  bool has_bags() const override {
    constexpr size_t kDefinitionsPerStep = 64;
    const store::Reading reading(slot_);
    const store::Table* const catalog = reading.table(value::kBeamCatalog);
    bool found = false;
    const auto look = [&found](const store::Entry& entry) {
      found |= !entry.is_tree() && value::defines_bag(entry.value());
    };
    uint64_t cursor = 0;
    for (bool more = catalog != nullptr; more; more = cursor != 0 && !found) {
      cursor = reading.scan(*catalog, cursor, kDefinitionsPerStep, look);
    }
    return found;
  }
  ServedSlots served_slots() const override { return store_.served_slots(); }
  ShardTable shard_table() const override {
    return machine::shard_table_of(store_).value_or(ShardTable());
  }
  void choose(std::span<const std::string> tables) override {
    std::vector<const store::Table*> chosen;
    for (const std::string& name : tables) chosen.push_back(store_.find_table(name));
    view_.choose(std::move(chosen));
  }

  bool next(size_t count, std::vector<value::FrozenKey>& keys) override {
    return view_.next(count, [&](const store::Table& table, const store::Entry& entry) {
      value::FrozenKey key{table.name(), std::string(entry.key()), value::kind_of(entry.type()),
                           entry.revision(), entry.end()};
      if (entry.is_tree()) {
        key.tree = view_.hold(entry);
      } else if (const store::LargeValue* const large = entry.large()) {
        key.large = large->bytes;
      } else {
        key.small = entry.value();
      }
      keys.push_back(std::move(key));
    });
  }
  void release(const tree::Version& tree) override { view_.release(tree); }

 private:
  const store::StoreSlot& slot_;
  const store::Store& store_;  // the view's only in the call that froze it
  store::FrozenView& view_;
};

}  // namespace

void use_frozen_keys(store::StoreSlot& slot, const std::shared_ptr<const void>& user,
                     const Detail::UseFrozenKeys& use) {
  const Result<store::FrozenView*> lent = slot.view_of(user);
  if (!lent.ok()) return use(lent.status(), nullptr);
  store::FrozenView* const view = *lent;
  if (view == nullptr) {
    use(Status::overloaded("the node is sending too many snapshots (at most " +
                           std::to_string(kViewsMax) + " can be open); try again later"),
        nullptr);
    return;
  }
  KeysOfView keys(slot, *view);
  use(Status(), &keys);
}

}  // namespace ram
