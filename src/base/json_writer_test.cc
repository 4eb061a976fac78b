#include "base/json_writer.h"

#include <gtest/gtest.h>

#include <limits>

namespace ram {
namespace {

std::string nested_json(JsonWriter::Layout outer, JsonWriter::Layout inner) {
  JsonWriter json;
  json.object(
      [&] {
        json.key("a").value(int64_t{-1}).key("b").array([&] { json.value("x").null(); }, inner);
        json.key("c").object([] {}, inner);
      },
      outer);
  return json.take();
}

TEST(JsonWriter, SeparatesItemsByTheLayoutOfTheirGroup) {
  using enum JsonWriter::Layout;
  EXPECT_EQ(nested_json(kCompact, kCompact), R"({"a":-1,"b":["x",null],"c":{}})");
  EXPECT_EQ(nested_json(kLines, kSpaced),
            "{\n  \"a\": -1,\n  \"b\": [\"x\", null],\n  \"c\": {}\n}");
  EXPECT_EQ(nested_json(kLines, kLines),
            "{\n  \"a\": -1,\n  \"b\": [\n    \"x\",\n    null\n  ],\n  \"c\": {\n  }\n}");
}

TEST(JsonWriter, WritesOnlyNumbersThatJsonHas) {
  using Limits = std::numeric_limits<double>;
  JsonWriter json;
  json.array([&] {
    json.value(UINT64_MAX).value(1234.5678).value(0.25, 3);
    json.value(Limits::quiet_NaN()).value(Limits::infinity(), 1);
  });
  EXPECT_EQ(json.take(), "[18446744073709551615,1234.57,0.250,null,null]");
}

TEST(JsonWriter, EscapesKeysAndValues) {
  JsonWriter json;
  json.object([&] { json.key("\"\n").value(std::string_view("\xff\0\\", 3)); });
  EXPECT_EQ(json.take(), R"({"\"\u000a":"\u00ff\u0000\\"})");
}

}  // namespace
}  // namespace ram
