#include "lease/follower_lease.h"

#include <algorithm>

#include "base/check.h"

namespace ram::lease {

void FollowerLease::enter(Term term) {
  if (term == term_) return;
  RAM_CHECK(term > term_);
  term_ = term;
  drop();
}

bool FollowerLease::accept(Instant now, Term of, const Grant& grant) {
  if (!times_.on || of != term_ || grant.epoch != epoch_) return false;
  // No honest leader knows a time of ours that has not come, or grants more than D.
  if (grant.member_time > now || grant.length <= Duration::zero() || grant.length > times_.lease) {
    return false;
  }
  end_ = std::max(end_, grant.member_time + grant.length);
  return true;
}

void FollowerLease::release() {
  ++epoch_;
  drop();
}

}  // namespace ram::lease
