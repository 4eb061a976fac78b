#include "base/json_writer.h"

#include <charconv>
#include <cmath>
#include <iterator>
#include <limits>

#include "base/text.h"

namespace ram {
namespace {

std::string json_number(double number, std::chars_format format, int precision) {
  char text[2 * std::numeric_limits<double>::max_exponent10];
  const auto [end, error] =
      std::to_chars(std::begin(text), std::end(text), number, format, precision);
  return std::isfinite(number) && error == std::errc() ? std::string(std::begin(text), end)
                                                       : "null";
}

}  // namespace

JsonWriter& JsonWriter::key(std::string_view name) {
  item(json_string(name));
  out_ += layout_ == Layout::kCompact ? ":" : ": ";
  next_ = Next::kValueOfKey;
  return *this;
}

JsonWriter& JsonWriter::value(std::string_view bytes) {
  return item(json_string(bytes));
}

JsonWriter& JsonWriter::value(uint64_t number) {
  return item(std::to_string(number));
}

JsonWriter& JsonWriter::value(int64_t number) {
  return item(std::to_string(number));
}

JsonWriter& JsonWriter::value(double number) {
  return item(json_number(number, std::chars_format::general, 6));
}

JsonWriter& JsonWriter::value(double number, int decimals) {
  return item(json_number(number, std::chars_format::fixed, decimals));
}

JsonWriter& JsonWriter::null() {
  return item("null");
}

JsonWriter& JsonWriter::item(std::string_view text) {
  if (next_ == Next::kItem) out_ += layout_ == Layout::kSpaced ? ", " : ",";
  if (next_ != Next::kValueOfKey && layout_ == Layout::kLines) new_line();
  out_ += text;
  next_ = Next::kItem;
  return *this;
}

void JsonWriter::new_line() {
  out_ += '\n';
  out_.append(2 * depth_, ' ');
}

}  // namespace ram
