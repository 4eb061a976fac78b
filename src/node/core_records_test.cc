// Which buffers hold the bytes of a record until it is in the log.

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "base/headroom_buffer.h"
#include "consensus/entry_log.h"
#include "machine/record.h"
#include "node/testing/test_frame.h"
#include "node/testing/test_hamlet.h"
#include "value/operation.h"
#include "value/testing/testing.h"
#include "value/transaction_codec.h"

namespace ram::node {
namespace {

SharedBytes newest_record(Hamlet& hamlet, size_t at) {
  const consensus::EntryLog& log = hamlet.replica(at).log();
  return log.at(log.last()).payload;
}

bool holds(std::string_view whole, const char* place) {
  return whole.data() <= place && place < whole.data() + whole.size();
}

// A record of a member, in a frame to the leader.
struct Forwarded {
  Forwarded() {
    EXPECT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
    leader = hamlet.leader();
    from = {hamlet.id(hamlet.followers()[0]), "nowhere:1"};
    machine::RecordWriter record(from.id, Sequence(1), Sequence());
    record.add(value::testing::Transaction().put("k", "v").bytes());
    frame = frame_of({hamlet.core(leader).cluster(), from.id, hamlet.id(leader)},
                     RecordForward{record.finish()});
  }

  Hamlet hamlet{3};
  size_t leader = 0;
  Peer from;
  SharedBytes frame;
};

TEST(CoreRecords, TheLeaderStampsWhatItHoldsAloneWhereItArrived) {
  Forwarded forwarded;
  const std::string_view arrived = forwarded.frame.view();
  forwarded.hamlet.core(forwarded.leader)
      .receive(forwarded.hamlet.now(), forwarded.from, std::move(forwarded.frame));
  const SharedBytes record = newest_record(forwarded.hamlet, forwarded.leader);
  EXPECT_TRUE(holds(arrived, record.view().data()));
  EXPECT_EQ(machine::RecordReader(record.view()).header().time, WallMs(1'000));
}

TEST(CoreRecords, WhatOthersHoldStaysAsItIs) {
  Forwarded forwarded;
  const std::string before(forwarded.frame.view());
  forwarded.hamlet.core(forwarded.leader)
      .receive(forwarded.hamlet.now(), forwarded.from, forwarded.frame);
  const SharedBytes record = newest_record(forwarded.hamlet, forwarded.leader);
  EXPECT_EQ(machine::RecordReader(record.view()).header().time, WallMs(1'000));
  EXPECT_EQ(forwarded.frame.view(), before);
}

TEST(CoreRecords, AValueIsNotCopiedBetweenItsBatchAndTheLog) {
  Hamlet hamlet(3);
  ASSERT_TRUE(hamlet.until([&] { return hamlet.all_ok(); }));
  const std::string value(size_t{1} << 20, 'v');
  std::string edits;
  value::encode(edits,
                {.kind = value::OperationKind::kPut, .table = "t", .key = "k", .value = value},
                HeadroomBuffer::kRoom);
  const char* const place = edits.data() + edits.size() - 1;
  HeadroomBuffer transaction(std::move(edits), HeadroomBuffer::kRoom);
  transaction.put_in_front(value::encode_transaction(0, {}, 1, {}));
  NodeCore& leader = hamlet.core(hamlet.leader());
  leader.submit(hamlet.now(), std::move(transaction), kNever,
                [](const Status& status, const value::Reply*) { EXPECT_TRUE(status.ok()); });
  leader.turn(hamlet.now());
  EXPECT_TRUE(holds(newest_record(hamlet, hamlet.leader()).view(), place));
  hamlet.run(100ms);
  EXPECT_EQ(hamlet.value(hamlet.followers()[0], "k"), value);
}

}  // namespace
}  // namespace ram::node
