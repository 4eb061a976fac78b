#include "base/pieces.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace ram {
namespace {

TEST(PieceWriter, GathersWhatIsShortAndSharesWhatIsLong) {
  const SharedBytes little(std::string(PieceWriter::kSharedFrom - 1, 'a'));
  const SharedBytes much(std::string(PieceWriter::kSharedFrom, 'b'));
  PieceWriter writer;
  Writer end = writer.end();
  end.raw("head");
  writer.add(little);
  writer.add(much);
  writer.add(much);
  end.raw("tail");
  const Pieces pieces = std::move(writer).finish();
  ASSERT_EQ(pieces.size(), 4U);
  EXPECT_EQ(pieces[0].view(), "head" + std::string(little.view()));
  EXPECT_EQ(pieces[1].view().data(), much.view().data());
  EXPECT_EQ(pieces[2].view().data(), much.view().data());
  EXPECT_EQ(pieces[3].view(), "tail");
}

}  // namespace
}  // namespace ram
