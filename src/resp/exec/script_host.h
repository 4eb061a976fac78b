// What a script is answered: commands about keys, on an Attempt, with the rights of its user; and a
// few others that are no business of a connection.
//
// The thread of the attempt.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/log.h"
#include "ram/attempt.h"
#include "resp/exec/script_job.h"
#include "resp/registry/access_request.h"
#include "script/interpreter.h"

namespace ram::resp {

// Scripts that name more keys are not looked after so closely.
inline constexpr size_t kNamedKeysMax = 16;

class ScriptHost final : public script::Host {
 public:
  // Both outlive this.
  ScriptHost(const Clock& clock, Log& log) : clock_(clock), log_(log) {}

  // What comes next is of `job`. If it may not look at whole tables, such commands do not run;
  // if it shares its revision with other jobs, it is told none that may be theirs.
  void begin(Attempt& attempt, ScriptJob& job, bool may_look_at_all, bool shares_revision);
  // The next script of it begins in `table`, was given `keys` there, and may write.
  void begin_script(std::string_view table, Words keys, bool may_write);
  // Bytes of what all of them did to their attempts.
  size_t bytes() const { return bytes_; }
  void forget_bytes() { bytes_ = 0; }
  // Whether the job at hand wanted to do more than one transaction can hold.
  bool is_too_much() const { return is_too_much_; }
  // Whether it wanted what it may not, as begin() has it.
  bool wants_to_be_alone() const { return wants_to_be_alone_; }

  void call(Words words, int version, std::string& reply) override;
  std::optional<bool> may_call(Words words) override;
  void log(Severity severity, std::string_view line) override;

 private:
  bool has_named_keys_of(const Command& command, Words words) const;
  // Requires: the command has kInScripts.
  void run_control(const Command& command, Words words, Reply& reply);
  void refuse(const access::Verdict& verdict, const Command& command, Reply& reply);

  const Clock& clock_;
  Log& log_;
  AccessRequest request_;
  Attempt* attempt_ = nullptr;
  ScriptJob* job_ = nullptr;
  std::string table_;
  Words keys_;
  int64_t now_us_ = 0;  // of TIME, which stands still
  bool may_write_ = false;
  size_t bytes_ = 0;
  // Of the job at hand.
  size_t read_bytes_ = 0;
  size_t written_bytes_ = 0;
  bool is_too_much_ = false;
  bool may_look_at_all_ = true;
  bool shares_revision_ = false;
  bool wants_to_be_alone_ = false;
};

}  // namespace ram::resp
