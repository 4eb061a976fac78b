// What the three commands of a live migration share: the connections, the stored position, and the
// reports about its state.
//
// Blocking; main thread only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/follow/any_member.h"
#include "cli/follow/follow.h"
#include "cli/follow/import_position.h"
#include "cli/follow/source_control.h"
#include "cli/follow/source_fence.h"
#include "cli/follow/successor_search.h"
#include "cli/load/load_target.h"
#include "ram/status.h"

namespace ram::cli {

class Migration {
 public:
  explicit Migration(MigrationOptions migration_options);
  Migration(const Migration&) = delete;

  // Call this first. It reads the position and its choice of replicas, asks the source for its
  // state, and warns if the source has a fence that the position does not explain.
  Status open();
  // Stops any other loader. The position may have changed since open().
  Status take_over();
  // Deletes the position, after it has committed `commands`. Requires: take_over().
  Status forget(const std::vector<LoadTarget::TableCommand>& commands);

  // As this process has last read or committed it. Empty: there is none. If it is unfinished and
  // has another source, that one counts as a former master.
  std::optional<ImportPosition> stored() const;
  // The source may have a new address after a failover.
  bool is_of_source(const ImportPosition& position) const;
  // Fails if the position has a copy of another source.
  Status check_source(const ImportPosition& position) const;
  // Fails unless the source and the target have the same slots. Requires: source_state is OK.
  Status check_slots() const;
  // Fails if a failover has replaced the source, as of open().
  Status check_not_replaced(const ImportPosition& position);
  // HOST:PORT of the master that has replaced the source, if that is known. Otherwise empty.
  const std::string& new_master() const;
  // Empty if the source cannot be asked, or is no master.
  std::optional<bool> is_source_fenced();

  // `why`, with the rights that the loader needs if it lacks one.
  static Status with_rights(const Status& why);
  // "run FLUSHDB in ram's tables 0, 3"
  static std::string flush_advice(const ImportPosition& position);
  // Prints a line that counts what was not loaded, if there is any.
  void report_losses() const;

  MigrationOptions options;
  SourceControl source;
  SourceFence fence;
  SuccessorSearch successors;
  AnyMember members;
  LoadTarget target;
  Result<SourceState> source_state = Status::unavailable("the source was not asked");  // by open()

 private:
  Result<RespClient> connect_to_target();
  Status inherit_position();

  // Outside import mode, any client may have written the position.
  bool was_in_import_mode_ = false;
  std::string inherited_position_;
};

}  // namespace ram::cli
