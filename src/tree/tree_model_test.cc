// Random transactions on trees of every order and of several shapes, against a sorted vector.
#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "tree/bounded_range.h"
#include "tree/draft.h"
#include "tree/testing/checked_allocator.h"

namespace ram::tree {
namespace {

struct Row {
  uint64_t prefix;
  std::string key;
  std::string value;
  bool flag;

  Element element() const { return {prefix, key, value, flag}; }
  Bound bound() const { return {prefix, key}; }
};
using Rows = std::vector<Row>;

std::vector<Element> elements_of(const Rows& rows) {
  std::vector<Element> elements;
  for (const Row& row : rows) elements.push_back(row.element());
  return elements;
}

void expect_same(const Version& version, const Rows& rows) {
  version.check_invariants();
  ASSERT_EQ(version.count(), rows.size());
  uint64_t bytes = 0;
  Cursor forward = version.cursor_at(0);
  Cursor backward = version.cursor_at(rows.size() - 1);
  for (size_t i = 0; i < rows.size(); ++i, forward.next(), backward.previous()) {
    ASSERT_TRUE(forward.element() == rows[i].element()) << i;
    ASSERT_TRUE(backward.element() == rows[rows.size() - 1 - i].element()) << i;
    ASSERT_TRUE(version.at(i) == rows[i].element()) << i;
    bytes += rows[i].key.size() + rows[i].value.size();
  }
  ASSERT_FALSE(forward.valid() || backward.valid());
  ASSERT_EQ(version.bytes(), bytes);

  // The same elements in another shape, with another history.
  HeapAllocator heap;
  Drafts drafts(heap);
  Draft& copy = drafts.create(version.order);
  ASSERT_TRUE(copy.append(elements_of(rows)));
  ASSERT_EQ(copy.version().digest(), version.digest());
}

class TreeModel : public testing::TestWithParam<std::tuple<Order, Shape>> {
 protected:
  // Few different strings, so that they repeat: short ones, ones with long common prefixes, and
  // long ones.
  std::string text() {
    static constexpr size_t kLengths[] = {0, 0, 1, 4, 5, 12, 13, 14, 40, 63, 125, 251, 252, 600};
    std::string made(kLengths[random_.below(std::size(kLengths))], '\0');
    for (uint64_t left = random_.below(4); left > 0; --left)
      made += "\0a\x7f\xff"[random_.below(4)];
    return made;
  }
  Row any_row() {
    Row row{0, order_ == Order::kPosition ? "" : text(), "", random_.one_in(4)};
    if (order_ == Order::kHashed) row.prefix = hash_prefix(row.key);
    if (order_ == Order::kScored) {
      row.prefix = score_prefix(static_cast<double>(random_.below(9)) - 4);
    } else {
      row.value = text();
    }
    return row;
  }
  // Often at an end.
  size_t position_up_to(size_t last) {
    return random_.one_in(3) ? last * random_.below(2) : random_.below(last + 1);
  }
  Rows::iterator row_at(size_t position) {
    return rows_.begin() + static_cast<ptrdiff_t>(position);
  }
  Rows::iterator place_of(const Bound& bound) {
    return std::ranges::lower_bound(rows_, bound, {}, &Row::bound);
  }

  void put(Draft& draft) {
    const Row row = any_row();
    if (order_ == Order::kPosition) {
      const size_t position = position_up_to(rows_.size());
      if (position < rows_.size() && random_.one_in(5)) {
        draft.replace(position, row.value, row.flag);
        rows_[position] = row;
      } else {
        draft.insert(position, row.value, row.flag);
        rows_.insert(row_at(position), row);
      }
      return;
    }
    const auto old = std::ranges::find(rows_, row.key, &Row::key);
    if (order_ == Order::kScored) {
      const auto score = draft.set_score(row.key, score_of(row.prefix), row.flag);
      ASSERT_EQ(score.has_value(), old != rows_.end());
      ASSERT_TRUE(!score || *score == score_of(old->prefix));
    } else {
      ASSERT_EQ(draft.put(row.key, row.value, row.flag), old == rows_.end());
    }
    if (old != rows_.end()) rows_.erase(old);
    rows_.insert(place_of(row.bound()), row);
  }

  // Short and long ranges, of which some touch each other.
  void remove_scattered(Draft& draft) {
    std::vector<Positions> ranges;
    for (uint64_t first = random_.below(rows_.size()); first < rows_.size();) {
      const uint64_t count = random_.between(1, random_.one_in(10) ? 30 : 2);
      ranges.push_back({first, std::min<uint64_t>(first + count, rows_.size())});
      first += count + random_.below(random_.one_in(4) ? 60 : 3);
    }
    draft.cut(ranges);
    for (; !ranges.empty(); ranges.pop_back()) {
      rows_.erase(row_at(ranges.back().first), row_at(ranges.back().last));
    }
  }

  void remove(Draft& draft) {
    if (order_ == Order::kPosition && random_.one_in(10)) return remove_scattered(draft);
    const size_t first = position_up_to(rows_.size() - 1);
    size_t last = first + 1;
    if (random_.one_in(40)) last = first + position_up_to(rows_.size() - first);
    if (order_ != Order::kPosition && last == first + 1 && random_.one_in(2)) {
      ASSERT_TRUE(draft.erase(draft.version().at(first).key));  // which lies in the tree
      ASSERT_FALSE(draft.erase(rows_[first].key));
    } else {
      draft.cut(first, last);
    }
    rows_.erase(row_at(first), row_at(last));
  }

  void look_up(const Version& version) {
    if (order_ == Order::kPosition) return;
    const Row row = any_row();
    const auto rank = static_cast<size_t>(place_of(row.bound()) - rows_.begin());
    ASSERT_EQ(version.rank(row.bound()), rank);
    if (const Row high = any_row(); !rows_.empty() && row.bound() <= high.bound()) {
      const auto end = high.flag ? std::ranges::upper_bound(rows_, high.bound(), {}, &Row::bound)
                                 : place_of(high.bound());
      const Positions range =
          positions_between(*version.root, row.bound(), high.bound(), high.flag);
      ASSERT_EQ(range.first, rank);
      ASSERT_EQ(range.last, static_cast<size_t>(end - rows_.begin()));
    }
    const Cursor cursor = version.cursor_from(row.bound());
    ASSERT_EQ(cursor.valid(), rank < rows_.size());
    ASSERT_TRUE(!cursor.valid() || cursor.element() == rows_[rank].element());
    ASSERT_EQ(version.find(row.key).has_value(), std::ranges::count(rows_, row.key, &Row::key) > 0);
  }

  // Steps that may be undone, and captures among them.
  void run_transaction(Drafts& drafts, Draft& draft, bool grows) {
    for (uint64_t steps = random_.between(1, 4); steps > 0; --steps) {
      drafts.save();
      const Rows saved = rows_;
      for (uint64_t edits = random_.below(24); edits > 0; --edits) {
        rows_.empty() || random_.chance(grows ? 0.9 : 0.2) ? put(draft) : remove(draft);
        look_up(draft.version());
        if (random_.one_in(100)) kept_.emplace_back(draft.capture(), rows_);
      }
      if (!random_.one_in(4)) continue;
      drafts.undo();
      rows_ = saved;
    }
  }

  const Order order_ = std::get<Order>(GetParam());
  Random random_{static_cast<uint64_t>(order_) + std::get<Shape>(GetParam()).leaf_bytes};
  Rows rows_;
  std::vector<std::pair<Version, Rows>> kept_;  // by readers
};

TEST_P(TreeModel, AgreesWithAVectorAndFreesWhatItReplaces) {
  CheckedAllocator allocator;
  Drafts drafts(allocator, std::get<Shape>(GetParam()));
  Version version{.order = order_};
  for (int transaction = 0; transaction < 160; ++transaction) {
    SCOPED_TRACE(transaction);
    const Rows before = rows_;
    const Version base = version;
    Draft& draft = drafts.open(version);
    run_transaction(drafts, draft, /*grows=*/transaction % 80 < 60);
    if (random_.one_in(5)) {
      rows_ = before;
    } else {
      version = allocator.commit(draft, /*publishes=*/false);
    }
    expect_same(base, before);
    drafts.clear();
    for (const auto& [old, rows] : kept_) expect_same(old, rows);
    ASSERT_FALSE(HasFailure());
    if (random_.one_in(2)) continue;  // the record has another transaction
    allocator.expose();
    kept_.clear();
    allocator.end_reads();
    ASSERT_EQ(allocator.bytes(), version.memory_bytes());
    kept_.emplace_back(version, rows_);
  }
  expect_same(version, rows_);
}

INSTANTIATE_TEST_SUITE_P(Shapes, TreeModel,
                         testing::Combine(testing::Values(Order::kPosition, Order::kBytes,
                                                          Order::kHashed, Order::kScored),
                                          testing::Values(Shape{128, 4}, Shape{256, 8}, Shape{})));

}  // namespace
}  // namespace ram::tree
