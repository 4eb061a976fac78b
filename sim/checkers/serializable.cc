#include "sim/checkers/serializable.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ram::sim {

namespace {

std::string text_of(const Numbers& numbers) {
  std::string text;
  for (const int64_t number : numbers) text += (text.empty() ? "" : " ") + std::to_string(number);
  return "[" + text + "]";
}

std::string text_of(const ListTransaction& transaction) {
  std::string text = "[" + std::to_string(transaction.begun) + ", " +
                     (transaction.unknown ? "?" : std::to_string(transaction.ended)) + "]";
  for (const auto& [list, numbers] : transaction.read) text += " read " + list + text_of(numbers);
  for (const auto& [list, numbers] : transaction.appended) {
    text += " append " + list + text_of(numbers);
  }
  return text;
}

class SerializabilityCheck {
 public:
  explicit SerializabilityCheck(const std::vector<ListTransaction>& history) : history_(history) {}

  std::string run() {
    find_orders();
    find_writers();
    if (!wrong_.empty()) return wrong_;
    order_by_lists();
    order_by_time();
    return find_cycle();
  }

 private:
  static constexpr size_t kNobody = SIZE_MAX;

  void fail(const std::string& why) {
    if (wrong_.empty()) wrong_ = why;
  }

  // Finds the longest read of each list. Every other read must be a prefix of it.
  void find_orders() {
    for (const ListTransaction& each : history_) {
      if (each.unknown) continue;
      for (const auto& [list, numbers] : each.read) {
        Numbers& order = orders_[list];
        if (numbers.size() > order.size()) order = numbers;
      }
    }
    for (const ListTransaction& each : history_) {
      if (each.unknown) continue;
      for (const auto& [list, numbers] : each.read) {
        const Numbers& order = orders_[list];
        if (std::equal(numbers.begin(), numbers.end(), order.begin())) continue;
        fail("two orders of " + list + ": " + text_of(order) + ", and" + text_of(each));
      }
    }
  }

  void find_writers() {
    std::map<std::pair<std::string, int64_t>, size_t> writers;
    for (size_t i = 0; i < history_.size(); ++i) {
      for (const auto& [list, numbers] : history_[i].appended) {
        for (const int64_t number : numbers) writers[{list, number}] = i;
      }
    }
    for (const auto& [list, order] : orders_) {
      for (const int64_t number : order) {
        const auto writer = writers.find({list, number});
        if (writer == writers.end()) {
          fail("nobody appended " + std::to_string(number) + " to " + list);
          return;
        }
        writers_[list].push_back(writer->second);
      }
    }
  }

  // A transaction with an unknown outcome may not have taken effect if nobody saw its appends.
  bool counts(size_t i) const {
    const ListTransaction& each = history_[i];
    if (!each.unknown) return true;
    return std::ranges::any_of(each.appended, [&](const auto& appended) {
      const auto order = orders_.find(appended.first);
      return order != orders_.end() &&
             std::ranges::find(order->second, appended.second.front()) != order->second.end();
    });
  }

  void before(size_t first, size_t then) {
    if (first != then) after_[first].push_back(then);
  }

  void order_by_lists() {
    after_.resize(history_.size());
    for (const auto& [list, writers] : writers_) {
      for (size_t i = 1; i < writers.size(); ++i) before(writers[i - 1], writers[i]);
    }
    for (size_t i = 0; i < history_.size(); ++i) {
      if (!counts(i)) continue;
      for (const auto& [list, numbers] : history_[i].read) {
        const std::vector<size_t>& writers = writers_[list];
        if (!numbers.empty() && numbers.size() <= writers.size()) {
          before(writers[numbers.size() - 1], i);
        }
        if (numbers.size() < writers.size()) before(i, writers[numbers.size()]);
      }
    }
  }

  // Adds real-time order as a chain of vertices, one for each end of a transaction. A transaction
  // precedes the vertex of its end, which precedes all transactions that began later.
  void order_by_time() {
    std::vector<std::pair<Tick, size_t>> ends;
    for (size_t i = 0; i < history_.size(); ++i) {
      if (!history_[i].unknown) ends.emplace_back(history_[i].ended, i);
    }
    std::ranges::sort(ends);
    const size_t first = history_.size();
    after_.resize(first + ends.size());
    for (size_t moment = 0; moment < ends.size(); ++moment) {
      before(ends[moment].second, first + moment);
      if (moment > 0) before(first + moment - 1, first + moment);
    }
    for (size_t i = 0; i < history_.size(); ++i) {
      const auto later =
          std::ranges::lower_bound(ends, history_[i].begun, {}, &std::pair<Tick, size_t>::first);
      const auto ended = static_cast<size_t>(later - ends.begin());
      if (ended > 0) before(first + ended - 1, i);
    }
  }

  // Removes vertices without predecessors until none is left. If some remain, walks backwards until
  // it reaches a vertex again.
  std::string find_cycle() {
    std::vector<size_t> waits_for(after_.size());
    std::vector<std::vector<size_t>> prior(after_.size());
    for (size_t i = 0; i < after_.size(); ++i) {
      for (const size_t next : after_[i]) {
        ++waits_for[next];
        prior[next].push_back(i);
      }
    }
    std::vector<size_t> free;
    for (size_t i = 0; i < after_.size(); ++i) {
      if (waits_for[i] == 0) free.push_back(i);
    }
    while (!free.empty()) {
      const size_t one = free.back();
      free.pop_back();
      for (const size_t next : after_[one]) {
        if (--waits_for[next] == 0) free.push_back(next);
      }
    }
    const auto left = std::ranges::find_if(waits_for, [](size_t count) { return count > 0; });
    if (left == waits_for.end()) return {};
    std::vector<size_t> path;
    auto at = static_cast<size_t>(left - waits_for.begin());
    while (std::ranges::find(path, at) == path.end()) {
      path.push_back(at);
      at = *std::ranges::find_if(prior[at], [&](size_t each) { return waits_for[each] > 0; });
    }
    std::string text =
        "each of these comes before the one above it, and the first before the last:";
    for (auto each = std::ranges::find(path, at); each != path.end(); ++each) {
      if (*each < history_.size()) text += "\n  " + text_of(history_[*each]);
    }
    return text;
  }

  const std::vector<ListTransaction>& history_;
  std::map<std::string, Numbers> orders_;
  std::map<std::string, std::vector<size_t>> writers_;  // the transaction that appended each number
  // the successors of each transaction, then of each end
  std::vector<std::vector<size_t>> after_;
  std::string wrong_;
};

}  // namespace

std::string check_serializable(const std::vector<ListTransaction>& history) {
  return SerializabilityCheck(history).run();
}

}  // namespace ram::sim
