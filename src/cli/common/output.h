// How subcommands report: results go to standard output, and errors to standard error.
//
// Main thread only.
#pragma once

#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::cli {

// The exit codes of all subcommands. After a failure, standard error has one line that says what
// was wrong and what to do.
enum ExitCode : int {
  kDone = 0,
  kFailed = 1,
  kWrongUsage = 2,
  kIoError = 74,   // EX_IOERR, in the data directory
  kTryAgain = 75,  // EX_TEMPFAIL; only for systemd, as scripts expect kFailed
};

// "ram VERB: MESSAGE", with its newline, in the log format of the process (base/log_format.h).
std::string failure_line(std::string_view verb, std::string_view message);
// Writes that line to standard error, and returns `code`.
int fail(ExitCode code, std::string_view verb, std::string_view message);
// The same; the exit code for kInvalid is kWrongUsage.
int fail(std::string_view verb, const Status& why);
// Writes an informational line to standard error.
void note(std::string_view verb, std::string_view message);

// As in "a, b, c".
template <class Texts>
std::string comma_list(const Texts& texts) {
  std::string list;
  for (const std::string& text : texts) list.append(list.empty() ? "" : ", ").append(text);
  return list;
}

// Writes all of `text` to standard output, in one write if possible, and returns an ExitCode. If
// the write fails, it prints an error and returns kFailed. A closed pipe is not a failure.
int finish(std::string_view verb, std::string_view text);

}  // namespace ram::cli
