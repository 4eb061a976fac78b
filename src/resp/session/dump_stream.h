// Streams a snapshot of all tables, in pieces, as the commands that recreate it.
//
// While a dump runs, the node keeps the old values that writers replace. So the dump is aborted if
// its reader takes nothing for kPatience, or if those values take too much memory.
//
// Loop thread only.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "ram/node.h"
#include "resp/rdb/dump_text.h"

namespace ram::resp {

class DumpStream {
 public:
  struct Options {
    bool with_users = false;         // and their password hashes
    bool has_password_file = false;  // so `default` needs a password, whatever its rules say
  };

  // Dumps what `node` has applied by now. `node` and `clock` outlive this. `permit` is held until
  // the dump is over.
  DumpStream(Node& node, const Clock& clock, Options options, std::shared_ptr<const void> permit);
  ~DumpStream();

  // Returns about `bytes` of whole commands, or an empty string if none is ready yet. Returns
  // nullopt when the dump is complete, or has failed as why_over() says.
  std::optional<std::string> next(size_t bytes);
  const std::string& why_over() const { return why_over_; }
  bool is_over() const { return taken_ == nullptr; }
  bool has_users() const { return options_.with_users; }
  // Ends the dump early; why_over() then has `why`.
  void give_up(std::string why);

  // Call it about once a second.
  void look();

 private:
  static constexpr Duration kPatience = std::chrono::seconds(20);

  // Wraps a Moment so that it can be constructed in place.
  struct Taken {
    explicit Taken(const Node& node) : moment(node.moment()) {}
    Moment moment;
    std::shared_ptr<const void> permit;  // see ServerState::DumpPermit
  };
  // The memory figures that the node's thread reports. Shared: the node may answer when this is
  // gone.
  struct Memory {
    std::atomic<uint64_t> bytes{0};  // 0: not known yet
    std::atomic<uint64_t> bytes_max{0};
  };

  // Scans for more keys. Returns false if none is left.
  bool look_on();
  bool is_owned(std::string_view key, const Found& found) const;
  void write_key(std::string_view key, const Found& found);
  void write_user(std::string_view name, std::string_view account);

  Node& node_;
  const Clock& clock_;
  const Options options_;
  std::optional<DumpText> text_;
  std::unique_ptr<Taken> taken_;     // null: the dump is over
  std::vector<std::string> tables_;  // still to dump; back() is the current one
  std::vector<std::string> owned_;   // the tables that list the ephemeral keys
  std::optional<uint64_t> cursor_;   // in the current table; 0: at its end; empty: not begun
  std::vector<std::pair<std::string_view, Found>> found_;  // scanned, not yet written
  std::string why_over_;
  Instant asked_at_;
  const std::shared_ptr<Memory> memory_ = std::make_shared<Memory>();
  uint64_t memory_bound_ = 0;  // 0: not known yet
};

}  // namespace ram::resp
