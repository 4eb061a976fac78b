#include "resp/exec/on_attempt.h"

#include <optional>
#include <utility>
#include <variant>

#include "base/check.h"
#include "ram/attempt.h"
#include "resp/exec/other_forms.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"

namespace ram::resp {
namespace {

// RAM.IN runs another.
std::string_view name_meant(const Command& command, Words words) {
  if (command.name != "ram.in") return command.name;
  const Command* const inner = find_command(words.subspan(2));
  return inner == nullptr ? command.name : inner->name;
}

}  // namespace

bool runs_on_attempt(const Command& command) {
  // WATCH looks at keys, but for its client.
  if (command.has(kUnqueued)) return false;
  return std::holds_alternative<AttemptHandler>(command.handler) || step_form(command) != nullptr ||
         reading_form(command) != nullptr;
}

bool answers_revision(const Command& command, Words words) {
  const std::string_view name = name_meant(command, words);
  return name == "ram.cas" || name == "ram.own";
}

bool tells_revision(const Command& command, Words words) {
  return command.name == "ram.getrev" || answers_revision(command, words);
}

void Written::say(uint64_t revision, std::string_view table, Words words, Reply& reply) {
  result.revision = revision;
  const bool said =
      answer({.result = result, .node = nullptr, .table = table, .words = words}, reply);
  RAM_CHECK(said);
}

bool run_on_attempt(const Command& command, AttemptCall& call, const AttemptLimits& limits,
                    Progress& progress, Written& written, Reply& reply) {
  written.answer = nullptr;
  if (const auto* const handler = std::get_if<AttemptHandler>(&command.handler)) {
    (*handler)(call, reply);
    return true;
  }
  if (command.name == "dbsize" && progress.position == 0) {
    if (const std::optional<uint64_t> size = call.attempt.known_size(call.table)) {
      reply.integer(*size);
      return true;
    }
  }
  if (const ReadHandler read = reading_form(command)) {
    ReadCall reading{.moment = call.attempt,
                     .table = call.table,
                     .words = call.words,
                     .progress = progress,
                     .reply_bytes_max = limits.reply_bytes_max,
                     .keys_per_turn = limits.keys_per_turn,
                     .turn_bytes_max = limits.turn_bytes_max,
                     .own_moment = true,
                     .client = nullptr,
                     .lookups = call.lookups};
    if (!read(reading, reply)) return false;
    if (call.looked != nullptr) note_looks(command, reading, *call.looked);
    return true;
  }
  Batch batch;
  WriteCall writing{.table = call.table,
                    .words = call.words,
                    .batch = batch.step(),
                    .clock = call.clock,
                    .in_transaction = true,
                    .names_events = call.names_events,
                    .owner = call.owner};
  if (!step_form(command)(writing, reply)) return true;
  Result<BatchResult> result = call.attempt.apply(std::move(batch));
  if (!result.ok()) {
    reply.error(result.status());
    return true;
  }
  written.answer = writing.answer;
  written.result = std::move(result->steps.at(0));
  if (answers_revision(command, call.words)) return true;
  written.say(0, call.table, call.words, reply);
  written = {};
  return true;
}

void note_looks(const Command& command, const ReadCall& call, std::vector<Looked>& looked) {
  if (command.name.starts_with("object")) return;  // as in Redis, whose events this is for
  for_each_key(command, call.words, [&](std::string_view key) {
    const std::optional<Found> found = call.moment.get(call.table, key);
    looked.push_back({std::string(call.table), std::string(key),
                      found ? std::optional(found->revision) : std::nullopt});
  });
}

std::string reply_on_attempt(const Command& command, AttemptCall& call, Version version,
                             Written& written) {
  std::string encoded;
  Reply reply(encoded, version);
  Progress progress;
  while (!run_on_attempt(command, call, {}, progress, written, reply)) {
  }
  for (const std::string& piece : progress.pieces) encoded += piece;
  return encoded;
}

std::string reply_on_attempt(const Command& command, AttemptCall& call, Version version) {
  // RAM.OWN says for itself that it has no owner.
  if (name_meant(command, call.words) == "ram.cas") {
    std::string error;
    Reply(error, version)
        .error("ERR RAM.CAS runs in no script, nor by RAM.ONCE: its revision is not known there");
    return error;
  }
  Written written;
  std::string reply = reply_on_attempt(command, call, version, written);
  RAM_CHECK(written.answer == nullptr);
  return reply;
}

}  // namespace ram::resp
