// One moment of all tables, as the commands that make it again, in pieces.
//
// While it is under way the node keeps what writers displace. So a reader that takes nothing for
// kPatience is given up, and one for whom the node has come to keep too much.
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

namespace ram::resp {

class DumpStream {
 public:
  struct Options {
    bool with_users = false;         // and their password hashes
    bool has_password_file = false;  // so `default` needs a password, whatever its rules say
  };

  // Of what `node` has applied now. Both outlive this. `permit` is held until the dump is over.
  DumpStream(Node& node, const Clock& clock, Options options, std::shared_ptr<const void> permit);
  ~DumpStream();

  // Whole commands, some `bytes` of them, or none for now. Nothing: that was all, or why_over()
  // says why there is no more.
  std::optional<std::string> next(size_t bytes);
  const std::string& why_over() const { return why_over_; }
  bool is_over() const { return taken_ == nullptr; }
  bool has_users() const { return options_.with_users; }
  // Ends the dump early; why_over() then has `why`.
  void give_up(std::string why);

  // Each second or so.
  void look();

 private:
  static constexpr Duration kPatience = std::chrono::seconds(20);

  // A Moment that can be made where it stays.
  struct Taken {
    explicit Taken(const Node& node) : moment(node.moment()) {}
    Moment moment;
    std::shared_ptr<const void> permit;  // see ServerState::DumpPermit
  };
  // What the node's thread says of its memory. Shared: it may answer when this is gone.
  struct Memory {
    std::atomic<uint64_t> bytes{0};  // 0: not known yet
    std::atomic<uint64_t> bytes_max{0};
  };

  void write_head(std::string& piece) const;
  // Looks for more keys. False: there are none.
  bool look_on(std::string& piece);
  bool is_owned(std::string_view key, const Found& found) const;
  void write_key(std::string_view key, const Found& found, std::string& piece);
  void write_user(std::string_view name, std::string_view account, std::string& piece) const;

  Node& node_;
  const Clock& clock_;
  const Options options_;
  bool omits_users_ = false;         // the cluster has some
  std::unique_ptr<Taken> taken_;     // null: it is over
  std::vector<std::string> tables_;  // those left, the last one first
  std::vector<std::string> owned_;   // those that say which keys have owners
  std::optional<uint64_t> cursor_;   // in that one, 0: past its end; nothing: before it
  std::vector<std::pair<std::string_view, Found>> found_;  // in there, to be written
  uint64_t keys_ = 0;                                      // written
  bool begun_ = false;
  std::string why_over_;
  Instant asked_at_;
  const std::shared_ptr<Memory> memory_ = std::make_shared<Memory>();
  uint64_t memory_bound_ = 0;  // 0: not known yet
};

}  // namespace ram::resp
