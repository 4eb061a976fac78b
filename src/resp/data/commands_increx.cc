// INCREX: an increment with bounds and a TTL, as a rate limiter needs it.
#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "resp/data/edits.h"
#include "resp/data/expiry_args.h"
#include "resp/data/floats.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace increx_family {

using std::string_view;

// The two kinds of arithmetic. add() and subtract() return false after an overflow.
struct Integers {
  using Number = int64_t;
  static constexpr string_view kInvalid = " is not an integer or out of range";
  static constexpr string_view kEvent = "$ incrby";

  static std::optional<Number> parse(string_view word) { return parse_i64(word); }
  static bool add(Number a, Number b, Number& sum) { return !__builtin_add_overflow(a, b, &sum); }
  static bool subtract(Number a, Number b, Number& rest) {
    return !__builtin_sub_overflow(a, b, &rest);
  }
  static std::string text(Number number) { return std::to_string(number); }
  static void write(Reply& reply, Number number) { reply.integer(number); }
};

struct Floats {
  using Number = long double;
  static constexpr string_view kInvalid = " is not a valid float";
  static constexpr string_view kEvent = "$ incrbyfloat";

  static std::optional<Number> parse(string_view word) { return parse_float(word); }
  static bool add(Number a, Number b, Number& sum) {
    sum = a + b;
    return std::isfinite(sum);
  }
  static bool subtract(Number a, Number b, Number& rest) { return add(a, -b, rest); }
  static std::string text(Number number) { return float_text(number); }
  static void write(Reply& reply, Number number) {
    reply.version() == Version::k3 ? reply.raw("," + text(number) + "\r\n")
                                   : reply.bulk(text(number));
  }
};

template <class Math>
typename Math::Number to_number(Args& args, string_view name, std::optional<string_view> word,
                                typename Math::Number otherwise) {
  if (!word) return otherwise;
  const auto number = Math::parse(*word);
  if (!number) args.fail(std::string("ERR ").append(name).append(Math::kInvalid));
  return number.value_or(otherwise);
}

struct Options {
  bool is_float = false;
  std::optional<string_view> increment;
  std::optional<string_view> lower;
  std::optional<string_view> upper;
  bool saturates = false;
  ExpiryArgs expiry;
  bool persists = false;
  bool keeps_existing_ttl = false;
};

Options take_options(Args& args) {
  Options options;
  while (args.more()) {
    const bool sets_ttl = options.expiry.unit || options.persists;
    if (!options.increment && args.option("BYINT")) {
      options.increment = args.next();
      to_number<Integers>(args, "Increment", options.increment, 0);
    } else if (!options.increment && args.option("BYFLOAT")) {
      options.increment = args.next();
      options.is_float = true;
      args.require(std::isfinite(to_number<Floats>(args, "Increment", options.increment, 0)),
                   "ERR BYFLOAT increment cannot be Infinity");
    } else if (!options.lower && args.option("LBOUND")) {
      options.lower = args.next();
    } else if (!options.upper && args.option("UBOUND")) {
      options.upper = args.next();
    } else if (!options.saturates && args.flag("SATURATE")) {
      options.saturates = true;
    } else if (!options.keeps_existing_ttl && !options.persists && args.flag("ENX")) {
      options.keeps_existing_ttl = true;
    } else if (!options.keeps_existing_ttl && !sets_ttl && args.flag("PERSIST")) {
      options.persists = true;
    } else {
      args.require(!sets_ttl);
      options.expiry.take(args);
    }
  }
  return options;
}

template <class Math>
void increment(UpdateCall& call, Args& args, const Options& options, Reply& reply) {
  using Number = typename Math::Number;
  using Limits = std::numeric_limits<Number>;
  const Number step = to_number<Math>(args, "Increment", options.increment, 1);
  const Number lower = to_number<Math>(args, "LBOUND", options.lower, Limits::lowest());
  const Number upper = to_number<Math>(args, "UBOUND", options.upper, Limits::max());
  args.require(lower <= upper, "ERR LBOUND can't be greater than UBOUND");
  args.require(!options.keeps_existing_ttl || options.expiry.unit,
               "ERR ENX flag requires an expiration");
  if (!args.ok()) return;
  std::optional<Until> deadline;
  if (options.expiry.unit) {
    const EndFault fault = parse_end(options.expiry, call.context.clock->wall(), deadline);
    if (fault != EndFault::kNone) return refuse_end(fault, call.words, reply);
  }

  const string_view key = call.words[1];
  const std::optional<Found> found = call.attempt.get(call.table, key);
  const bool has_ttl = found && found->ends;
  const Number before = found ? to_number<Math>(args, "value", found->value, 0) : 0;
  args.require(std::isfinite(before), "ERR value cannot be Infinity");
  Number sum = 0;
  const bool is_exact = Math::add(before, step, sum);
  if (!is_exact) sum = step < 0 ? lower : upper;
  const bool is_accepted = options.saturates || (is_exact && sum >= lower && sum <= upper);
  const Number after = is_accepted ? std::clamp(sum, lower, upper) : before;
  Number applied = 0;
  args.require(Math::subtract(after, before, applied), "ERR applied increment would overflow");
  if (!args.ok()) return;

  if (is_accepted) {
    set_value(call, key, Math::text(after), Math::kEvent);
    if (has_ttl && options.keeps_existing_ttl) deadline.reset();
    if (deadline || (has_ttl && options.persists)) {
      Batch ttl;
      deadline ? ttl.expire(call.table, key, *deadline) : ttl.persist(call.table, key);
      if (!apply_within_limits(call, std::move(ttl), reply)) return;
    }
  }
  reply.array(2);
  Math::write(reply, after);
  Math::write(reply, applied);
}

void increx(UpdateCall& call, Reply& reply) {
  Args args(call.words, reply, 2);
  const Options options = take_options(args);
  options.is_float ? increment<Floats>(call, args, options, reply)
                   : increment<Integers>(call, args, options, reply);
}

const Command kRows[] = {
    row("increx",
        "key [BYINT increment | BYFLOAT number] [LBOUND min] [UBOUND max] [SATURATE] "
        "[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | "
        "PERSIST] [ENX]",
        -2, kWrite | kDenyOom | kFast, one_key(use::kModify), "O(1)",
        "Adds to a number (1 by default) and sets its TTL, with ENX only if it has none. A sum "
        "outside the bounds changes nothing, or with SATURATE becomes the bound.",
        "array: the value, and what was added", increx, "0.4.0")
        .with_ttl(TtlForm::kOption),
};

}  // namespace increx_family
}  // namespace

std::span<const Command> increx_commands() {
  return increx_family::kRows;
}

}  // namespace ram::resp
