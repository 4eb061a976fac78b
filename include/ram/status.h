// How a call ended: Status, and Result<T> for calls that return something.
//
// A code exists only where a caller would act differently. Each says whether what was asked for
// took effect: *not applied*, or *perhaps applied*. An outcome that the caller asked about ("no
// such key", "revision does not match") is a value, not a Status.
//
// Values; thread-safe as any value is.
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "ram/export.h"

namespace ram {

enum class Code : uint8_t {
  kOk = 0,
  // Not applied. An argument, option or size is out of range; the same call fails again.
  kInvalid,
  // Not applied. No majority, or no answer before the deadline; try again later.
  kUnavailable,
  // Not applied. This node is not yet (or no longer) part of a cluster; try another node, or later.
  kJoining,
  // Not applied. A queue is full; try again after a pause.
  kOverloaded,
  // Not applied. The node's memory limit is reached; erase something first.
  kOutOfMemory,
  // Perhaps applied. The write was sent and its outcome did not become known before the deadline.
  kUnknownOutcome,
};

// "ok", "invalid", "unavailable", "joining", "overloaded", "out of memory", "unknown outcome".
RAM_EXPORT std::string_view code_name(Code code);

namespace detail {
// Why a call failed, in more detail than its code. For ram's own use.
enum class Reason : uint8_t;
struct ReasonAccess;
}  // namespace detail

class [[nodiscard]] Status {
 public:
  Status() = default;
  Status(Code code, std::string message) : code_(code), message_(std::move(message)) {}

  static Status invalid(std::string message) { return {Code::kInvalid, std::move(message)}; }
  static Status unavailable(std::string message) {
    return {Code::kUnavailable, std::move(message)};
  }
  static Status joining(std::string message) { return {Code::kJoining, std::move(message)}; }
  static Status overloaded(std::string message) { return {Code::kOverloaded, std::move(message)}; }
  static Status out_of_memory(std::string message) {
    return {Code::kOutOfMemory, std::move(message)};
  }
  static Status unknown_outcome(std::string message) {
    return {Code::kUnknownOutcome, std::move(message)};
  }

  bool ok() const { return code_ == Code::kOk; }
  Code code() const { return code_; }
  // One line for people; empty if ok.
  const std::string& message() const { return message_; }
  // True if a write that ended so may have taken effect, now or later.
  bool perhaps_applied() const { return code_ == Code::kUnknownOutcome; }
  // "ok", or the code's name and the message, as in "invalid: sold out". operator<< prints this.
  std::string text() const { return ok() ? "ok" : std::string(code_name(code_)) + ": " + message_; }

 private:
  friend struct detail::ReasonAccess;

  // The conversion makes this operator lose against any that a program has defined itself.
  struct Printed {
    Printed(const Status& status) : text(status.text()) {}  // NOLINT: implicit on purpose
    std::string text;
  };
  template <class Traits>
  friend std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                                      const Printed& status) {
    return out << status.text;
  }

  Code code_ = Code::kOk;
  detail::Reason reason_{};
  std::string message_;
};

namespace detail {
// Ends a program that has misused the interface, with a line on standard error.
[[noreturn, gnu::cold, gnu::noinline]] inline void abort_with(const char* what,
                                                              const Status& status) {
  std::fprintf(stderr, "ram: %s%s%s\n", what, status.ok() ? "" : ": ", status.message().c_str());
  std::fflush(stderr);
  std::abort();
}
}  // namespace detail

// A T, or the Status that says why there is none. Reading the value of a failed Result prints that
// Status and aborts.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)) {}         // NOLINT: implicit on purpose
  Result(Status status) : status_(std::move(status)) {  // NOLINT: implicit on purpose
    if (status_.ok()) detail::abort_with("a Result was made of an OK Status and no value", status_);
  }

  bool ok() const { return value_.has_value(); }
  const Status& status() const { return status_; }

  T& value() & { return checked(); }
  const T& value() const& { return const_cast<Result*>(this)->checked(); }
  T&& value() && { return std::move(checked()); }
  T& operator*() & { return checked(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(checked()); }
  T* operator->() { return &checked(); }
  const T* operator->() const { return &value(); }

 private:
  T& checked() {
    if (!value_.has_value()) detail::abort_with("the value of a failed Result was read", status_);
    return *value_;
  }

  Status status_;
  std::optional<T> value_;
};

}  // namespace ram
