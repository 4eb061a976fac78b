// Finds the keys of a command that are past their deadline, so that their removal can be logged
// ahead of the command. The leader removes all expired keys in rounds (expiry.h), which can take
// seconds when very many expire at once.
//
// The removal is the usual `expire` operation, which the leader's stamp decides. A wrong estimate
// of the time here costs a log entry, and never removes a key early.
//
// Any thread. It holds a Reading, so keep it short. Use it only if StoreSlot::is_expiry_near().
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/cluster_time.h"
#include "base/level.h"
#include "store/reading.h"
#include "store/store_slot.h"

namespace ram::node {

class OverdueKeys {
 public:
  explicit OverdueKeys(const store::StoreSlot& slot) : reading_(slot), now_(slot.time_now()) {}

  void check(std::string_view table, std::string_view key);
  // Checks each key that the transaction names, unless it only expires that key.
  void check_transaction(std::string_view transaction);

  // Transactions that remove the overdue keys. Empty: there are none.
  std::vector<std::string> take_removals();

 private:
  void finish_transaction();

  const store::Reading reading_;
  const ElapsedMs now_;
  const store::Entry* last_ = nullptr;  // a key's condition and its edit often follow each other
  std::string operations_;
  size_t count_ = 0;
  Level level_{};
  std::vector<std::string> removals_;
};

}  // namespace ram::node
