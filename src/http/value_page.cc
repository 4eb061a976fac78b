#include "http/value_page.h"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>

#include "http/query.h"
#include "resp/protocol/scores.h"
#include "value/collections/views.h"
#include "value/streams/stream_view.h"

namespace ram::http {
namespace {

constexpr uint64_t kPageBytes = 16'384;
constexpr uint64_t kPageRows = 100;
constexpr size_t kCellBytes = 512;

// Writes what every page has, and returns the size of this one.
uint64_t write_position(std::string_view unit, uint64_t total, uint64_t from, uint64_t step,
                        JsonWriter& json) {
  const uint64_t count = std::min(step, total - std::min(from, total));
  json.key("unit").value(unit).key("total").value(total).key("from").value(from);
  json.key("count").value(count).key("step").value(step);
  return count;
}

void write_bytes(const View& string, uint64_t from, JsonWriter& json) {
  const uint64_t count = write_position("byte", string.bytes(), from, kPageBytes, json);
  std::string bytes;
  string.append_to(bytes, from, count);
  json.key("text").value(percent_encoded(bytes));
}

void write_columns(std::initializer_list<std::string_view> names, JsonWriter& json) {
  json.key("columns").array([&] {
    for (const std::string_view name : names) json.value(name);
  });
}

void write_cell(std::string_view text, uint64_t bytes, JsonWriter& json) {
  json.object([&] {
    json.key("text").value(percent_encoded(text.substr(0, kCellBytes))).key("bytes").value(bytes);
  });
}

void write_cells(std::initializer_list<std::string_view> cells, JsonWriter& json) {
  json.array([&] {
    for (const std::string_view cell : cells) write_cell(cell, cell.size(), json);
  });
}

void write_row(Kind kind, uint64_t rank, const Element& element, JsonWriter& json) {
  if (kind == Kind::kHash) {
    write_cells({element.key, element.value}, json);
  } else if (kind == Kind::kSortedSet) {
    write_cells({resp::ScoreText(element.score).text(), element.key}, json);
  } else if (kind == Kind::kList) {
    write_cells({std::to_string(rank), element.value}, json);
  } else {
    write_cells({element.key}, json);
  }
}

void write_elements(const View& view, uint64_t from, JsonWriter& json) {
  const uint64_t end = from + write_position("element", view.size(), from, kPageRows, json);
  if (view.kind() == Kind::kHash) {
    write_columns({"field", "value"}, json);
  } else if (view.kind() == Kind::kSortedSet) {
    write_columns({"score", "member"}, json);
  } else if (view.kind() == Kind::kList) {
    write_columns({"index", "element"}, json);
  } else {
    write_columns({"member"}, json);
  }
  json.key("rows").array([&] {
    uint64_t rank = from;
    view.for_each(from, Direction::kForward, [&](const Element& element) {
      write_row(view.kind(), rank, element, json);
      return ++rank < end;
    });
  });
}

// The fields and values share one cell, a line for each pair.
void write_entry(const value::StreamEntry& entry, JsonWriter& json) {
  std::string text;
  uint64_t bytes = 0;
  uint64_t words = 0;
  value::for_each_word(entry, [&](std::string_view word) {
    const std::string_view separator = words == 0 ? "" : (words % 2 == 1 ? ": " : "\n");
    ++words;
    bytes += separator.size() + word.size();
    if (text.size() < kCellBytes) text.append(separator).append(word.substr(0, kCellBytes));
  });
  const std::string id = entry.id.text();
  json.array([&] {
    write_cell(id, id.size(), json);
    write_cell(text, bytes, json);
  });
}

void write_entries(const value::StreamView& stream, uint64_t from, JsonWriter& json) {
  const value::RowRange all = stream.entries();
  const uint64_t count = write_position("entry", all.count, from, kPageRows, json);
  write_columns({"id", "fields"}, json);
  json.key("rows").array([&] {
    std::string buffer;
    stream.for_each({all.first + from, count}, [&](const Element& row) {
      write_entry(stream.entry_in(row, buffer), json);
      return true;
    });
  });
}

}  // namespace

uint64_t length_of(const View& view) {
  if (view.kind() == Kind::kString) return view.bytes();
  return view.kind() == Kind::kStream ? value::StreamView(view).entries().count : view.size();
}

void write_value_page(const View& view, uint64_t from, JsonWriter& json) {
  if (view.kind() == Kind::kString) {
    write_bytes(view, from, json);
  } else if (view.kind() == Kind::kStream) {
    write_entries(value::StreamView(view), from, json);
  } else {
    write_elements(view, from, json);
  }
}

void write_element_page(const View& view, uint64_t rank, uint64_t from, JsonWriter& json) {
  const Element element = view.at(rank);
  const bool has_value = view.kind() == Kind::kHash || view.kind() == Kind::kList;
  write_bytes(value::Views::of(Kind::kString, has_value ? element.value : element.key), from, json);
}

}  // namespace ram::http
