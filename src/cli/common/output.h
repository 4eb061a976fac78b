// How verbs end: what they found out on standard output, what went wrong on standard error.
//
// For main's thread.
#pragma once

#include <string>
#include <string_view>

#include "ram/status.h"

namespace ram::cli {

// Of every verb. Standard error has one line that says what was wrong and what to do.
enum ExitCode : int {
  kDone = 0,
  kFailed = 1,
  kWrongUsage = 2,
  kTryAgain = 75,  // EX_TEMPFAIL; only for systemd, as scripts expect kFailed
};

// "ram VERB: MESSAGE", with its newline, in the log format of the process (base/log_format.h).
std::string failure_line(std::string_view verb, std::string_view message);
// Writes it to standard error; returns `code`.
int fail(ExitCode code, std::string_view verb, std::string_view message);
// kInvalid is wrong usage.
int fail(std::string_view verb, const Status& why);
// A line on standard error that is no failure.
void note(std::string_view verb, std::string_view message);

// Writes all of `text` to standard output, in one piece as far as that takes it; returns an
// ExitCode: kFailed, and a line, if it could not be written. A reader that is gone has read enough.
int finish(std::string_view verb, std::string_view text);

// Gives descriptors 0 to 2 to nobody if they are closed: the next file or connection would be taken
// for them. What is written to such a standard output fails. To be called before any is opened.
void keep_standard_descriptors();

}  // namespace ram::cli
