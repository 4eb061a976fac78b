// The data directory of a node (docs/decisions/0014-persistence.md).
//
// One thread.
#pragma once

#include "node/local_node.h"
#include "node/persistence/disk_status.h"
#include "node/persistence/found.h"

namespace ram::node {

class Persistence {
 public:
  bool is_loading() const;
  const Found& found() const;
  void resume();
  void discard_loaded();
  // The manifest has this node's id, or is about to.
  bool is_resumable() const;
  void save_bootstrap(const FoundingNote& note);
  void give_up_id(const Former& heir);
  void switch_cluster();
  void remove_files();
  void flush();
  bool is_synced() const;

  bool is_full() const;
  LogIndex synced() const;
  DiskStatus status() const;
};

}  // namespace ram::node
