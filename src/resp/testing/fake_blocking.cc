// ram/blocking.h for the fake node, which has no queue: a call tries once, and then times out.
#include <algorithm>
#include <utility>

#include "ram/blocking.h"
#include "resp/testing/fake_cluster.h"
#include "resp/testing/fake_node.h"

namespace ram {

class TableAccess {
 public:
  static const Node& node(const Table& table) { return *table.node_; }
};

void Waiting::stop() const {}
void Waiting::cancel() const {}

Waiting wait_for_keys(const Table& table, std::shared_ptr<Consumer> consumer, KeyWait options,
                      Callback<Result<bool>> callback) {
  FakeNode& fake = fake_node();
  fake.add_write([&fake, &node = TableAccess::node(table), one = std::move(consumer),
                  takes = options.count > 0, names = std::move(options.keys),
                  done = std::move(callback)] {
    const std::vector<std::string_view> keys(names.begin(), names.end());
    Batch batch;
    {
      const Moment moment = node.moment();
      const auto has_some = [&](std::string_view key) { return one->available(moment, key) > 0; };
      const bool pops_at_once = takes && std::ranges::any_of(keys, has_some);
      if (!pops_at_once && !one->start(moment) && std::ranges::none_of(keys, has_some)) {
        one->on_blocked();
        return done(false);
      }
      batch = one->take(moment, keys);
    }
    if (batch.empty()) return done(true);
    if (const Status failed = fake.write_status ? fake.write_status() : Status(); !failed.ok()) {
      return done(failed);
    }
    Result<BatchResult> result = fake.cluster().commit(std::move(batch));
    result.ok() ? done(one->accept(std::move(*result))) : done(result.status());
  });
  return Waiting(nullptr);
}

}  // namespace ram
