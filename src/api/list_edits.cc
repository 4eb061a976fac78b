// The edits of lists in a Batch.
#include <algorithm>

#include "api/detail.h"
#include "ram/list.h"
#include "value/arguments.h"
#include "value/collections/list.h"

namespace ram {
namespace {

uint32_t flags_at(ListEnd end) {
  return end == ListEnd::kBack ? value::kListAtTail : 0;
}

}  // namespace

ListEdits Batch::list(std::string_view table, std::string_view key) {
  return {*this, table, key};
}

Batch& ListEdits::push(ListEnd end, const std::vector<std::string_view>& elements) {
  return Detail::add(
      batch_,
      value::ArgumentWriter(elements).in(
          {.kind = value::kListPush, .flags = flags_at(end), .table = table_, .key = key_}));
}

Batch& ListEdits::pop(ListEnd end) {
  return Detail::add(batch_, {.kind = value::kListPop,
                              .flags = flags_at(end) | value::kListPopAnswersOne,
                              .table = table_,
                              .key = key_,
                              .delta = 1});
}

Batch& ListEdits::pop(ListEnd end, uint64_t count) {
  return Detail::add(batch_, {.kind = value::kListPop,
                              .flags = flags_at(end),
                              .table = table_,
                              .key = key_,
                              .delta = static_cast<int64_t>(std::min<uint64_t>(count, INT64_MAX))});
}

Batch& ListEdits::move(ListEnd from, std::string_view destination, ListEnd to) {
  Detail::add(batch_, {.kind = value::kListPeek,
                       .flags = flags_at(from) | value::kEmptiesHand,
                       .table = table_,
                       .key = key_});
  Detail::add(
      batch_,
      {.kind = value::kListPushHand, .flags = flags_at(to), .table = table_, .key = destination});
  return pop(from);
}

Batch& ListEdits::set(int64_t index, std::string_view element) {
  return Detail::add(batch_,
                     value::ArgumentWriter().add(element).in(
                         {.kind = value::kListSet, .table = table_, .key = key_, .delta = index}));
}

Batch& ListEdits::trim(int64_t first, int64_t last) {
  return Detail::add(
      batch_,
      {.kind = value::kListTrim, .table = table_, .key = key_, .delta = first, .second = last});
}

Batch& ListEdits::remove(std::string_view element, int64_t count) {
  return Detail::add(
      batch_, value::ArgumentWriter().add(element).in(
                  {.kind = value::kListRemove, .table = table_, .key = key_, .delta = count}));
}

}  // namespace ram
