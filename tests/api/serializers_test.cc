// nlohmann::json and protobuf as the values of a TypedTable. ram depends on neither.

#include <gmock/gmock.h>
#include <google/protobuf/source_context.pb.h>
#include <gtest/gtest.h>

#include <concepts>
#include <nlohmann/json.hpp>
#include <string>

#include "ram/local_cluster.h"
#include "ram/typed_table.h"

namespace {

struct Booking {
  std::string guest;
  int hours = 0;
  bool operator==(const Booking&) const = default;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Booking, guest, hours)

}  // namespace

// The reference prints these two codecs.
template <>
struct ram::Codec<Booking> {
  static std::string encode(const Booking& booking) { return nlohmann::json(booking).dump(); }
  static Booking decode(std::string_view bytes) {
    return nlohmann::json::parse(bytes).get<Booking>();
  }
};

template <std::derived_from<google::protobuf::MessageLite> Proto>
struct ram::Codec<Proto> {
  static std::string encode(const Proto& message) { return message.SerializeAsString(); }
  static ram::Result<Proto> decode(std::string_view bytes) {
    Proto message;
    if (message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return message;
    return ram::Status::invalid("not a " + std::string(message.GetTypeName()));
  }
};

namespace ram {
namespace {

using ::testing::StartsWith;

TEST(Serializers, JsonIsReadableAndItsErrorsNameTheKey) {
  const LocalCluster cluster = *LocalCluster::start(1);
  const TypedTable<std::string, Booking> bookings(cluster[0].table("bookings"));
  ASSERT_TRUE(bookings.put("blue", {"ann", 2}).ok());
  EXPECT_EQ(*bookings.table().get("blue"), R"({"guest":"ann","hours":2})");
  EXPECT_EQ(*bookings.get("blue"), (Booking{"ann", 2}));

  const auto names_the_key = StartsWith(R"(invalid: table bookings, key "red": [json.exception)");
  EXPECT_THAT(bookings.put("red", {"not UTF-8: \xff", 1}).status().text(), names_the_key);
  for (const char* const bytes : {"{", R"({"guest":"ann"})", R"({"guest":1,"hours":2})"}) {
    ASSERT_TRUE(bookings.table().put("red", bytes).ok());
    EXPECT_THAT(bookings.get("red").status().text(), names_the_key);
  }
}

TEST(Serializers, OneCodecServesAllProtobufMessages) {
  using File = google::protobuf::SourceContext;  // it comes with the library, so it needs no protoc
  const LocalCluster cluster = *LocalCluster::start(1);
  const TypedTable<uint64_t, File> files(cluster[0].table("files"));
  File file;
  file.set_file_name("a.proto");
  ASSERT_TRUE(files.put(7, file).ok());
  EXPECT_EQ(files.get(7)->value().file_name(), "a.proto");

  ASSERT_TRUE(files.table().put(files.key(7), "\xff").ok());
  EXPECT_EQ(files.get(7).status().message(),
            "table files, key 7: not a google.protobuf.SourceContext");
}

}  // namespace
}  // namespace ram
