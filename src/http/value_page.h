// One page of a key's value, as members of the JSON object that /data.json answers.
//
// Every page has `unit` ("byte", "element" or "entry"), `total`, `from`, `count` and `step`, the
// size of a full page. A page of bytes has `text`; the others have `columns` and `rows`. A cell of
// a row is {text, bytes}, where `text` is cut short if the cell is long. All texts are
// percent-encoded.
//
// Pure functions, for the thread of the view's Moment.
#pragma once

#include <cstdint>

#include "base/json_writer.h"
#include "ram/view.h"

namespace ram::http {

// The number of bytes, elements or entries that the value has.
uint64_t length_of(const View& view);

// `from` counts in the same unit. Past the end, the page is empty.
void write_value_page(const View& view, uint64_t from, JsonWriter& json);
// A page of the bytes of one element, for those that are too long for a row.
// Requires: rank < length_of(view), and `view` is a hash, set, sorted set or list.
void write_element_page(const View& view, uint64_t rank, uint64_t from, JsonWriter& json);

}  // namespace ram::http
