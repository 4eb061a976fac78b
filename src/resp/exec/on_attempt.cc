#include "resp/exec/on_attempt.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "api/detail.h"
#include "base/ascii.h"
#include "base/check.h"
#include "base/limits.h"
#include "ram/attempt.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/registry/run_memory.h"

namespace ram::resp {
namespace {

// The command that a request really runs: RAM.IN wraps another one.
const Command& command_meant(const Command& command, Words words) {
  const Command* const inner =
      command.is<WriteHandler>() ? wrapped_command(command, words) : nullptr;
  return inner == nullptr ? command : *inner;
}

// A script can build an oversized key or value, and may catch the error. The other limits apply to
// the whole transaction.
bool has_oversized_word(const Command& command, Words words) {
  bool found = std::ranges::any_of(words, [](auto word) { return word.size() > kValueBytesMax; });
  for_each_key(command, words, [&](std::string_view key) { found |= key.size() > kKeyBytesMax; });
  return found;
}

}  // namespace

bool answers_revision(const Command& command, Words words) {
  return command_meant(command, words).has(kRepliesRevision);
}

bool tells_revision(const Command& command, Words words) {
  return command.has(kReadsRevision) || answers_revision(command, words);
}

void Written::say(uint64_t revision, Reply& reply) {
  result.revision = revision;
  reply_to_write(answer, result, reply);
}

bool run_on_attempt(const Command& command, UpdateCall& call, Progress& progress, Written& written,
                    Reply& reply) {
  written.answer = nullptr;
  // A script that edits and reads a large string in turn would keep a copy of each version.
  if (!command.is<ReadHandler>()) Detail::drop_copies(call.attempt);
  if (const auto* const update = std::get_if<UpdateHandler>(&command.handler)) {
    const size_t start = reply.output().size();
    if (check_numkeys(command, call.words, reply)) (*update)(call, reply);
    if (Detail::take_wrong_kind(call.attempt)) {
      reply.output().resize(start);
      reply.error(kWrongType);
      call.needs_worker = false;
      call.over_limit.clear();
    }
    return !call.needs_worker;
  }
  if (command.is<ReadHandler>()) {
    ReadCall reading{.context = call.context,
                     .moment = &call.attempt,
                     .attempt = &call.attempt,
                     .table = call.table,
                     .words = call.words,
                     .lookups = call.lookups,
                     .progress = &progress,
                     .tracks_rows = call.looked != nullptr};
    run_read(command, reading, reply);
    if (reading.is_paused) return false;
    if (call.looked == nullptr) return true;
    note_looks(command, reading, *call.looked);
    for (Looked& row : std::exchange(progress.rows, {})) call.looked->push_back(std::move(row));
    return true;
  }
  WriteCall writing{.context = call.context,
                    .table = call.table,
                    .words = call.words,
                    .batch = Detail::begin_step(call.attempt),
                    .attempt_on_loop = call.is_on_loop ? &call.attempt : nullptr,
                    .update = &call,
                    .may_own = command.has(kOwns) && !call.is_nested};
  run_write(command, writing, reply);
  call.needs_worker = writing.needs_attempt;
  if (call.needs_worker) return false;
  if (writing.answer == nullptr) return true;
  BatchResult* result = nullptr;
  if (const Status applied = Detail::apply_step(call.attempt, result); !applied.ok()) {
    reply.error(applied);
    if (!has_oversized_word(command, call.words)) call.over_limit = error_line(applied);
  } else if (answers_revision(command, call.words)) {
    written = {.answer = writing.answer, .result = std::move(*result)};
  } else {
    reply_to_write(writing.answer, *result, reply);
  }
  return true;
}

void note_looks(const Command& command, const ReadCall& call, std::vector<Looked>& looked) {
  if (command.has(kNoMissEvents)) return;
  for_each_key(command, call.words, [&](std::string_view key) {
    const View found = call.peek(key);
    looked.push_back({std::string(call.table), std::string(key),
                      found.exists() ? std::optional(found.revision()) : std::nullopt});
  });
}

std::string reply_on_attempt(const Command& command, UpdateCall& call, Version version) {
  std::string encoded;
  Reply reply(encoded, version);
  reply_on_attempt(command, call, reply);
  return encoded;
}

void reply_on_attempt(const Command& command, UpdateCall& call, Reply& reply) {
  // A command with kOwns reports by itself that it has no owner.
  const Command& meant = command_meant(command, call.words);
  if (meant.has(kRepliesRevision) && !meant.has(kOwns)) {
    reply.error("ERR " + to_upper(meant.name) +
                " cannot run in a script or in RAM.ONCE, where its revision is not known");
    return;
  }
  Progress progress;
  Written written;
  while (!run_on_attempt(command, call, progress, written, reply) && !call.needs_worker) {
    // The run is void then, whatever a script makes of this error.
    if (call.memory != nullptr) call.memory->note_long_work();
    if (call.memory != nullptr && !call.memory->hold(2 * progress.bytes)) {  // it is copied below
      return reply.error(kNoClientMemory);
    }
  }
  RAM_CHECK(written.answer == nullptr);
  for (const std::string& piece : progress.pieces) reply.raw(piece);
}

}  // namespace ram::resp
