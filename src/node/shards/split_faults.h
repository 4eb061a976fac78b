// Bugs that the simulator injects into the split protocol, to see that they are caught.
#pragma once

namespace ram::node {

struct SplitFaults {
  bool snapshotfork = false;    // a founder forks from a snapshot that is past STOP
  bool nogrant = false;         // a child starts as soon as it has a leader
  bool anychild = false;        // the child of a cancelled split is granted, too
  bool latecancel = false;      // the parent cancels after GRANT
  bool nocancel = false;        // nobody cancels a split
  bool hearsay = false;         // any member answers a child, without a read barrier
  bool oldgrant = false;        // START ignores the revision that the answer names
  bool deaf = false;            // a hint never causes doubt
  bool grandchild = false;      // a hint is judged before the FINISH that it brings
  bool idlerow = false;         // a row's version is the revision alone
  bool straggler = false;       // the parent keeps the copies that were no founders
  bool parentancestor = false;  // a child tells the parent's nodes that it was recovered from them
  bool keepstable = false;      // a founder keeps the parent's stable index
  bool nofsync = false;         // a founder writes no fork record
  bool refork = false;          // a replay drops the child's entries and vote
  bool copyfiles = false;       // a copy's files keep it from joining the child
  bool fullhint = false;        // a shard ignores hints at the memory limit
};

}  // namespace ram::node
