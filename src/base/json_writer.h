// Writes one JSON text (RFC 8259). The result is valid for any bytes and any numbers.
//
//   JsonWriter json;
//   json.object([&] { json.key("name").value("n1").key("term").value(uint64_t{3}); });
//   std::string text = json.take();  // {"name":"n1","term":3}
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace ram {

class JsonWriter {
 public:
  // How the items of an object or array are separated.
  enum class Layout : uint8_t {
    kCompact,  // {"a":1,"b":2}
    kSpaced,   // {"a": 1, "b": 2}
    kLines,    // one indented line for each item
  };

  // `fill` writes the items. In an object, each is a key() followed by a value.
  template <class Fill>
  JsonWriter& object(Fill fill, Layout layout = Layout::kCompact) {
    return group("{", "}", layout, fill);
  }
  template <class Fill>
  JsonWriter& array(Fill fill, Layout layout = Layout::kCompact) {
    return group("[", "]", layout, fill);
  }
  JsonWriter& key(std::string_view name);

  // Escaped as json_string() in base/text.h does.
  JsonWriter& value(std::string_view bytes);
  JsonWriter& value(uint64_t number);
  JsonWriter& value(int64_t number);
  // With six significant digits, or with `decimals` digits after the point. JSON has neither NaN
  // nor infinity: those become null.
  JsonWriter& value(double number);
  JsonWriter& value(double number, int decimals);
  JsonWriter& null();

  std::string take() { return std::move(out_); }

 private:
  template <class Fill>
  JsonWriter& group(std::string_view open, std::string_view close, Layout layout, Fill fill) {
    item(open);
    const Layout outer = std::exchange(layout_, layout);
    ++depth_;
    next_ = Next::kFirstItem;
    fill();
    --depth_;
    if (layout == Layout::kLines) new_line();
    out_ += close;
    layout_ = outer;
    next_ = Next::kItem;
    return *this;
  }
  JsonWriter& item(std::string_view text);
  void new_line();

  enum class Next : uint8_t { kFirstItem, kItem, kValueOfKey };

  std::string out_;
  Layout layout_ = Layout::kCompact;  // of the innermost open group
  size_t depth_ = 0;
  Next next_ = Next::kFirstItem;
};

}  // namespace ram
