// Fallible: a function of yours that may report an error, as a parameter of Node::transact() or
// Collection::read(). Pass any callable; you never need to name this type.
//
// If the function returns a Status or a Result<T>, the call returns its error. Any other result is
// ignored. So is the result of every other function that you give to ram as a
// std::function<void(...)>: listeners, completion callbacks and the visitors of scans.
//
// A value; thread-safe as any value is.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "ram/status.h"

namespace ram {

namespace detail {
// These take pointers, so that they match derived classes, but no implicit conversions.
inline const Status& status_at(const Status* status) {
  return *status;
}
template <class T>
const Status& status_at(const Result<T>* result) {
  return result->status();
}

template <class Function, class Argument>
using ReturnOf = std::invoke_result_t<std::decay_t<Function>&, Argument>;

template <class Function, class Argument>
concept ReturnsStatus = requires(std::remove_cvref_t<ReturnOf<Function, Argument>>* returned) {
  detail::status_at(returned);
};

// Unlike std::convertible_to, it does not need the explicit conversion too.
template <class From, class To>
concept ConvertsTo = std::is_convertible_v<From, To>;
}  // namespace detail

// It converts implicitly from everything that std::function<void(Argument)> converts from.
template <class Argument>
struct Fallible {
  using Plain = std::function<void(Argument)>;

  Fallible() = default;
  Fallible(std::nullptr_t) {}  // NOLINT: implicit on purpose

  // The default argument `loan` lives until the end of the caller's statement.
  template <detail::ConvertsTo<Plain> Function>
  // NOLINTNEXTLINE: implicit on purpose; it does not hide the copy
  Fallible(Function&& given, std::shared_ptr<const Plain>&& loan = nullptr) {
    if constexpr (std::is_lvalue_reference_v<Function> &&
                  std::is_base_of_v<Plain, std::decay_t<Function>>) {
      loan.reset(static_cast<const Plain*>(std::addressof(given)), [](const Plain*) {});
      variable = loan;
    }
    // In a std::function, a null pointer and another empty std::function can both be recognized.
    if constexpr (detail::ReturnsStatus<Function, Argument>) {
      using Return = detail::ReturnOf<Function, Argument>;
      std::function<Return(Argument)> typed = std::forward<Function>(given);
      if (!typed) return;
      function = [call = std::move(typed)](Argument argument) -> Status {
        const auto& returned = call(argument);
        return detail::status_at(&returned);
      };
    } else {
      Plain plain = std::forward<Function>(given);
      if (!plain) return;
      function = [call = std::move(plain)](Argument argument) {
        call(argument);
        return Status();
      };
    }
  }

  std::function<Status(Argument)> function;  // empty if the given one is
  // The caller's own std::function, of which `function` has a copy. It expires with the statement
  // that made this Fallible.
  std::weak_ptr<const Plain> variable;
};

}  // namespace ram
