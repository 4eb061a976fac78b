#include "value/collections/list.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "base/random.h"
#include "value/arguments.h"
#include "value/collections/editor.h"

namespace ram::value {
namespace {
namespace list_test {

using Strings = std::vector<std::string>;
using Model = std::deque<std::string>;

// A list in an attempt.
struct TestList {
  // The number and the values of the answer, or "failed".
  Strings run(const Operation& operation) {
    std::string bytes;
    AnswerWriter answers(bytes);
    if (work.run(cell, operation, answers) != Outcome::kApplied) return {"failed"};
    Answer answer;
    EXPECT_TRUE(AnswerReader(1, bytes).next(answer));
    if (operation.kind != kListPop) return {std::to_string(answer.number)};
    Strings values;
    AnswerReader list = AnswerReader::of_list(answer);
    for (Answer one; list.next(one);) values.emplace_back(*one.value);
    return values;
  }
  Model elements() {
    Model all;
    Editor(cell, work, Kind::kList).view().for_each([&all](const Element& element) {
      all.emplace_back(element.value);
      return true;
    });
    return all;
  }

  Work work;
  Cell cell;
};

// `list` runs each operation, and `replica` what an attempt would send for it.
class ListModel : public ::testing::TestWithParam<uint64_t> {
 protected:
  void expect(const Operation& operation, const Strings& answer) {
    ASSERT_EQ(list.run(operation), answer) << "operation " << static_cast<int>(operation.kind);
    const Operation* const instead = list.work.sent_instead();
    ASSERT_EQ(replica.run(instead != nullptr ? *instead : operation), answer);
  }
  void expect_number(const Operation& operation, int64_t number) {
    expect(operation, {std::to_string(number)});
  }
  int64_t size() const { return static_cast<int64_t>(model.size()); }
  int64_t between(int64_t low, int64_t high) {
    return low + static_cast<int64_t>(random.next() % static_cast<uint64_t>(high - low + 1));
  }
  std::string element() { return std::string(static_cast<size_t>(between(0, 6)) * 9, 'x'); }
  int64_t index() { return between(-size() - 2, size() + 2); }

  void push(bool at_tail) {
    ArgumentWriter arguments;
    for (int64_t left = between(1, static_cast<int64_t>(GetParam())); left > 0; --left) {
      arguments.add(*model.insert(at_tail ? model.end() : model.begin(), element()));
    }
    expect_number(arguments.in({.kind = kListPush, .flags = at_tail ? kListAtTail : 0}), size());
  }
  void pop(bool at_tail) {
    const int64_t count = between(0, 5);
    Strings popped;
    while (std::ssize(popped) < count && !model.empty()) {
      popped.push_back(at_tail ? model.back() : model.front());
      at_tail ? model.pop_back() : model.pop_front();
    }
    expect({.kind = kListPop, .flags = at_tail ? kListAtTail : 0, .delta = count}, popped);
  }
  void set() {
    const int64_t at = index();
    const std::string value = element();
    const bool exists = at >= -size() && at < size();
    if (exists) *(at < 0 ? model.end() + at : model.begin() + at) = value;
    expect(ArgumentWriter().add(value).in({.kind = kListSet, .delta = at}),
           {exists ? "0" : "failed"});
  }
  void trim() {
    const int64_t first = between(0, 9) == 0 ? index() : between(0, 2);
    const int64_t last = between(0, 9) == 0 ? index() : between(-3, -1);
    Model kept;
    for (int64_t at = 0; at < size(); ++at) {
      const bool is_in = (first < 0 ? at - size() : at) >= first &&  //
                         (last < 0 ? at - size() : at) <= last;
      if (is_in) kept.push_back(*(model.begin() + at));
    }
    model = kept;
    expect_number({.kind = kListTrim, .delta = first, .second = last}, 0);
  }
  void remove() {
    const int64_t count = between(-4, 4);
    const std::string value = element();
    int64_t removed = 0;
    if (count < 0) std::ranges::reverse(model);
    std::erase_if(model, [&](const std::string& one) {
      return one == value && (count == 0 || removed < std::abs(count)) && ++removed > 0;
    });
    if (count < 0) std::ranges::reverse(model);
    expect_number(ArgumentWriter().add(value).in({.kind = kListRemove, .delta = count}), removed);
  }
  void insert(bool after) {
    const std::string pivot = element(), value = element();
    const auto found = std::ranges::find(model, pivot);
    const bool is_found = found != model.end();
    if (is_found) model.insert(found + (after ? 1 : 0), value);
    expect_number(ArgumentWriter().add(pivot).add(value).in(
                      {.kind = kListInsert, .flags = after ? kListInsertAfter : 0}),
                  is_found || model.empty() ? size() : -1);
  }

  Random random{GetParam()};
  Model model;
  TestList list;
  TestList replica;
};

TEST_P(ListModel, AgreesWithADeque) {
  for (int step = 0; step < 1'000 && !HasFailure(); ++step) {
    const bool flag = between(0, 1) == 0;
    switch (between(0, 6)) {
      case 0:
        pop(flag);
        break;
      case 1:
        set();
        break;
      case 2:
        trim();
        break;
      case 3:
        remove();
        break;
      case 4:
        insert(flag);
        break;
      default:
        push(flag);
    }
    ASSERT_EQ(list.cell.exists(), !model.empty());
    ASSERT_EQ(list.elements(), model);
    ASSERT_EQ(replica.elements(), model);
  }
}

// The most elements of one push: from lists that stay inline to trees of many leaves.
INSTANTIATE_TEST_SUITE_P(Sizes, ListModel, ::testing::Values(1, 4, 20, 100));

TEST(ListOperations, PositionsBeyondTheEndFail) {
  TestList list;
  list.run(ArgumentWriter().add("a").add("b").in({.kind = kListPush}));
  const Strings failed{"failed"};
  EXPECT_EQ(list.run(ArgumentWriter().add("c").in({.kind = kListInsertAt, .delta = 3})), failed);
  EXPECT_EQ(list.run(ArgumentWriter().add("c").in({.kind = kListInsertAt, .delta = -1})), failed);
  EXPECT_EQ(list.run(ArgumentWriter().add("\x01\x02").in({.kind = kListRemoveAt})), failed);
  EXPECT_EQ(list.run(ArgumentWriter().add("\x01").in({.kind = kListRemoveAt})), failed);
}

}  // namespace list_test
}  // namespace
}  // namespace ram::value
