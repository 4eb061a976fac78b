// EXPIRE PEXPIRE EXPIREAT PEXPIREAT TTL PTTL EXPIRETIME PEXPIRETIME PERSIST.
#include <optional>

#include "resp/data/common_replies.h"
#include "resp/data/expiry_args.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {
namespace expiry_family {

// ---- writes ----

void answer_number(const BatchResult& result, Reply& reply) {
  if (!is_beyond(result, reply)) answer_count(result, reply);
}

void expire_as(WriteCall& call, TimeUnit unit, Reply& error) {
  Args args(call.words, error, 3);
  ExpiryRules rules;
  while (args.more()) rules.take(args);
  const EndRule rule = rules.finish(args);
  const int64_t time = args.to_integer(call.words[2]);
  if (!args.finish()) return;
  const std::optional<Until> end = until(time, unit, call.context.clock->wall());
  if (!end) return refuse_time(call.words, error);
  call.batch.expire(call.table, call.words[1], *end, rule);
  call.answer = answer_number;
}

void expire(WriteCall& call, Reply& error) {
  expire_as(call, {.in_seconds = true}, error);
}
void pexpire(WriteCall& call, Reply& error) {
  expire_as(call, {}, error);
}
void expireat(WriteCall& call, Reply& error) {
  expire_as(call, {.in_seconds = true, .is_wall = true}, error);
}
void pexpireat(WriteCall& call, Reply& error) {
  expire_as(call, {.is_wall = true}, error);
}

void persist(WriteCall& call, Reply&) {
  call.batch.persist(call.table, call.words[1]);
  call.answer = answer_number;
}

// ---- reads ----

void pttl(ReadCall& call, Reply& reply) {
  reply.integer(call.ttl_ms(call.words[1]));
}
void ttl(ReadCall& call, Reply& reply) {
  reply.integer(to_seconds(call.ttl_ms(call.words[1])));
}
void pexpiretime(ReadCall& call, Reply& reply) {
  reply.integer(call.expire_time_ms(call.words[1]));
}
void expiretime(ReadCall& call, Reply& reply) {
  reply.integer(to_seconds(call.expire_time_ms(call.words[1])));
}

constexpr std::string_view kDone =
    "integer: 1 if the TTL was set; 0 if the key is absent or an option prevented it";
constexpr std::string_view kAsked = "integer; -1 if the key has no TTL, -2 if it is absent";

const Command kRows[] = {
    row("expire", "key seconds [NX|XX|GT|LT]", -3, kWrite | kFast, one_key(use::kChange), "O(1)",
        "Sets the TTL of a key in seconds: with NX only if the key has no TTL, with XX only if it "
        "has one, with GT only if the new expiry is later, and with LT only if it is earlier. A "
        "key without a TTL counts as expiring last. A TTL of 0 or less deletes the key.",
        kDone, expire, "0.2.0")
        .with_ttl(TtlForm::kSeconds),
    row("expireat", "key unix-time-seconds [NX|XX|GT|LT]", -3, kWrite | kFast,
        one_key(use::kChange), "O(1)", "Like EXPIRE, but takes a Unix time in seconds.", kDone,
        expireat, "0.2.0")
        .with_ttl(TtlForm::kSeconds),
    row("expiretime", "key", 2, kReadonly | kFast, one_key(use::kRead), "O(1)",
        "The Unix time in seconds at which a key expires.", kAsked, expiretime, "0.2.0")
        .capturing(Capture::kExpireTime),
    row("persist", "key", 2, kWrite | kFast, one_key(use::kChange),
        "O(n), n: bytes of the value, which is hashed", "Removes the TTL of a key.",
        "integer: 1 if the key had a TTL, otherwise 0", persist, "0.2.0"),
    row("pexpire", "key milliseconds [NX|XX|GT|LT]", -3, kWrite | kFast, one_key(use::kChange),
        "O(1)", "Like EXPIRE, in milliseconds.", kDone, pexpire, "0.2.0")
        .with_ttl(TtlForm::kMilliseconds),
    row("pexpireat", "key unix-time-milliseconds [NX|XX|GT|LT]", -3, kWrite | kFast,
        one_key(use::kChange), "O(1)", "Like EXPIREAT, in milliseconds.", kDone, pexpireat, "0.2.0")
        .with_ttl(TtlForm::kMilliseconds),
    row("pexpiretime", "key", 2, kReadonly | kFast, one_key(use::kRead), "O(1)",
        "Like EXPIRETIME, in milliseconds.", kAsked, pexpiretime, "0.2.0")
        .capturing(Capture::kExpireTime),
    row("pttl", "key", 2, kReadonly | kFast, one_key(use::kRead), "O(1)",
        "Like TTL, in milliseconds.", kAsked, pttl, "0.2.0")
        .capturing(Capture::kTtl),
    row("ttl", "key", 2, kReadonly | kFast, one_key(use::kRead), "O(1)",
        "The remaining TTL of a key in seconds, by the cluster time that this node last received.",
        kAsked, ttl, "0.2.0")
        .capturing(Capture::kTtl),
};

}  // namespace expiry_family
}  // namespace

std::span<const Command> expiry_commands() {
  return expiry_family::kRows;
}

}  // namespace ram::resp
