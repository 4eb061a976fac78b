#include "resp/exec/other_forms.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "resp/data/common_replies.h"
#include "resp/data/key_type.h"

namespace ram::resp {
namespace {

constexpr int64_t kNoKey = -2;  // that Batch::time_left() answers

// ---- reads as steps ----

void get_all(WriteCall& call) {
  for (const std::string_view key : call.words.subspan(1)) call.batch.get(call.table, key);
}

bool get(WriteCall& call, Reply&) {
  get_all(call);
  call.answer = answer_old_value;
  return true;
}

bool strlen(WriteCall& call, Reply&) {
  get_all(call);
  call.answer = [](const WriteAnswer& answer, Reply& reply) {
    const std::optional<std::string>& value = answer.result.answers.at(0).value;
    reply.integer(uint64_t{value ? value->size() : 0});
    return true;
  };
  return true;
}

bool mget(WriteCall& call, Reply&) {
  get_all(call);
  call.answer = [](const WriteAnswer& answer, Reply& reply) {
    reply.array(answer.result.answers.size());
    for (const Answer& one : answer.result.answers) value_or_null(one.value, reply);
    return true;
  };
  return true;
}

bool exists(WriteCall& call, Reply&) {
  for (const std::string_view key : call.words.subspan(1)) call.batch.time_left(call.table, key);
  call.answer = [](const WriteAnswer& answer, Reply& reply) {
    reply.integer(int64_t{std::ranges::count_if(
        answer.result.answers, [](const Answer& one) { return one.number != kNoKey; })});
    return true;
  };
  return true;
}

bool type(WriteCall& call, Reply&) {
  call.batch.time_left(call.table, call.words[1]);
  call.answer = [](const WriteAnswer& answer, Reply& reply) {
    reply.simple(type_name(answer.result.answers.at(0).number != kNoKey));
    return true;
  };
  return true;
}

bool answer_ms(const WriteAnswer& answer, Reply& reply) {
  reply.integer(answer.result.answers.at(0).number);
  return true;
}
bool answer_seconds(const WriteAnswer& answer, Reply& reply) {
  reply.integer(in_seconds(answer.result.answers.at(0).number));
  return true;
}

template <Batch& (Batch::*asked)(std::string_view, std::string_view), AnswerWriter answer>
bool time(WriteCall& call, Reply&) {
  (call.batch.*asked)(call.table, call.words[1]);
  call.answer = answer;
  return true;
}

constexpr std::pair<std::string_view, WriteHandler> kSteps[] = {
    {"exists", exists},
    {"expiretime", time<&Batch::end_time, answer_seconds>},
    {"get", get},
    {"mget", mget},
    {"pexpiretime", time<&Batch::end_time, answer_ms>},
    {"pttl", time<&Batch::time_left, answer_ms>},
    {"strlen", strlen},
    {"touch", exists},
    {"ttl", time<&Batch::time_left, answer_seconds>},
    {"type", type},
};

// ---- calls as reads ----

// Where the table's own count is of a later moment: in as many turns as it takes.
bool dbsize(ReadCall& call, Reply& reply) {
  Progress& progress = call.progress;
  progress.position =
      call.moment.scan(call.table, progress.position, call.keys_per_turn,
                       [&progress](std::string_view, const Found&) { ++progress.count; });
  if (progress.position != 0) return false;
  reply.integer(progress.count);
  return true;
}

}  // namespace

WriteHandler step_form(const Command& command) {
  if (const auto* handler = std::get_if<WriteHandler>(&command.handler)) return *handler;
  const auto* const found =
      std::ranges::find(kSteps, command.name, &std::pair<std::string_view, WriteHandler>::first);
  return found == std::end(kSteps) ? nullptr : found->second;
}

ReadHandler reading_form(const Command& command) {
  if (const auto* handler = std::get_if<ReadHandler>(&command.handler)) return *handler;
  return command.name == "dbsize" ? dbsize : nullptr;
}

}  // namespace ram::resp
