#include "base/headroom_buffer.h"

#include <gtest/gtest.h>

#include <string>

namespace ram {
namespace {

TEST(HeadroomBuffer, HeadsGoInFrontWithoutACopyWhileThereIsRoom) {
  HeadroomBuffer parcel(std::string(8, '.') + "a long enough content", 8);
  const char* const place = parcel.view().data();
  parcel.put_in_front("head ");
  parcel.put_in_front("the");
  EXPECT_EQ(parcel.view(), "thehead a long enough content");
  EXPECT_EQ(parcel.view().data() + 8, place);
  const SharedBytes shared = std::move(parcel).share();
  EXPECT_EQ(shared.view(), "thehead a long enough content");
  EXPECT_EQ(shared.view().data() + 8, place);
}

TEST(HeadroomBuffer, RoomIsMadeForMore) {
  HeadroomBuffer parcel(std::string("...content"), 3);
  parcel.put_in_front("a head that is longer, ");
  EXPECT_EQ(parcel.view(), "a head that is longer, content");
  parcel.put_in_front("and ");
  parcel.end().raw(", and more");
  EXPECT_EQ(parcel.size(), parcel.view().size());
  EXPECT_EQ(std::move(parcel).share().view(), "and a head that is longer, content, and more");
}

TEST(HeadroomBuffer, AStringIsOneWithoutRoom) {
  HeadroomBuffer parcel = std::string("short");
  parcel.put_in_front("");
  EXPECT_EQ(std::move(parcel).share().view(), "short");
  EXPECT_EQ(HeadroomBuffer().view(), "");
}

}  // namespace
}  // namespace ram
