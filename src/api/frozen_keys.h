// value::FrozenKeys on a frozen view of the store. Loop thread only.
#pragma once

#include <memory>

#include "api/detail.h"
#include "store/store_slot.h"

namespace ram {

// Calls `use` with the view that `slot` keeps for `user`.
void use_frozen_keys(store::StoreSlot& slot, const std::shared_ptr<const void>& user,
                     const Detail::UseFrozenKeys& use);

}  // namespace ram
