// The request side of a pipeline: parses requests, and refuses or dispatches them.
#include <algorithm>
#include <utility>

#include "api/detail_pipeline.h"
#include "api/server_port.h"
#include "base/check.h"
#include "base/limits.h"
#include "resp/registry/bootstrap.h"
#include "resp/registry/command_table.h"
#include "resp/registry/key_words.h"
#include "resp/session/client_call.h"
#include "resp/session/connection.h"
#include "resp/session/expected_reply.h"
#include "resp/session/failed_watch.h"
#include "resp/session/front.h"
#include "resp/session/ordinary_client.h"
#include "resp/session/pipeline.h"
#include "resp/session/redirect.h"

namespace ram::resp {
namespace {

bool may_read_now(const Node& node, const Client& client, const Command& command, Words words) {
  const ReadOptions options{.reads = client.reads, .timeout = std::nullopt};
  if (command.range != nullptr) {
    KeyRange keys;
    RangeOptions rows;
    if (command.range(words, keys, rows)) {
      return may_read_range(node, client.table, keys, rows, client.reads);
    }
  }
  if (!command.keys.any()) return node.may_read_table(client.table, options);
  std::vector<std::string_view> storage;
  return node.may_read(client.table, keys_of(command, words, storage), options);
}

bool a_key_is_too_long(const Command& command, Words words) {
  bool found = false;
  for_each_key(command, words, [&](std::string_view key) { found |= key.size() > kKeyBytesMax; });
  return found;
}

// Out of line, so that other writes do not pay for it.
[[gnu::noinline]] size_t old_value_bytes(const Node& node, const Client& client,
                                         const Command& command, Words words) {
  return expected_reply_bytes(node.moment(), client.table, command, words);
}

// Recognizes the start of an HTTP request, as from a browser or a scraper. No Redis client sends
// this.
bool is_http(Words words) {
  if (words[0] == "POST" || words[0] == "Host:") return true;
  const bool a_method = words[0] == "GET" || words[0] == "HEAD" || words[0] == "PUT";
  return a_method && words.size() == 3 && words[2].starts_with("HTTP/1.");
}

}  // namespace

bool Pipeline::parse() {
  bool taken = false;
  stalled_ = true;
  if (!held_) connection_.login().forget_barrier();
  const size_t first = queue_.size();
  const size_t first_word = words_.size();
  bool is_output_full = connection_.is_output_full();
  // The requests that arrive with CLIENT TRACKING ON cannot overtake an invalidation.
  const bool had_cache = client_.has_cache;
  while (connection_.is_open() && (!solo_ || scripts_ != nullptr) && !is_output_full) {
    // Before the parser takes a request, which would keep DirectReads from the next turn.
    if (budget_ == 0 && unparsed_bytes() > 0) {
      front_.again(connection_);
      break;
    }
    if (!held_) {
      const Parser::Progress progress = parser_.next(input_.from(parsed_));
      if (progress == Parser::Progress::kIncomplete) {
        if (parser_.is_skipping()) [[unlikely]] {
          // Queued commands pin the earlier input, which would keep all skipped bytes in memory.
          if (!queue_.empty()) break;
          parsed_ += parser_.take_skipped();
        }
        const size_t bytes = std::max(parser_.size_at_least(), unparsed_bytes());
        stalled_ = bytes > kSmallItemBytes / 4 && !parser_.is_skipping() && !may_receive(bytes);
        break;
      }
      if (progress == Parser::Progress::kMalformed) {
        if (refuse("ERR " + parser_.error())) close_for("that broke the protocol");
        break;
      }
      held_ = true;
    }
    const uint64_t last_queued = number_;
    if (!(had_cache ? dispatch_tracked() : dispatch())) break;
    // A command that was not queued has written its reply.
    if (number_ == last_queued) is_output_full = connection_.is_output_full();
    --budget_;
    ++client_.commands;
    taken = true;
    parsed_ += parser_.size();
    parser_.accept();
    held_ = false;
    admitted_ = 0;
  }
  if (words_.size() > first_word) check_reads(first, first_word);
  return taken;
}

// The words of the request that the parser has.
Words Pipeline::request() {
  return words_at(parsed_, parser_.words());
}

bool Pipeline::dispatch() {
  const Words words = request();
  if (words.empty()) {
    if (parser_.is_oversized()) {
      const bool is_abandoned = parser_.error().empty();
      // The error would end the burst, and let a write that is on its way overtake this one.
      if (is_abandoned && awaits_next_request()) return false;
      if (!refuse(is_abandoned ? std::string(kRequestDiscarded) : "ERR " + parser_.error())) {
        return false;
      }
      if (const Command* const skipped = find_command(parser_.skipped_name())) {
        front_.command_stats().rejected(*skipped);
        on_failed(*skipped, client_);
        if (is_abandoned && is_write(*skipped)) note_write_refused();
      }
      return true;
    }
    if (queue_.empty()) client_.skip_next_reply = false;  // as in Redis
    return scripts_ == nullptr;
  }
  const Command* command = find_command(words);
  // Only a script may join the scripts that are being collected.
  if (scripts_ != nullptr &&
      (command == nullptr || !command->is<Scripted>() || client_.skip_next_reply)) {
    return false;
  }
  const auto on_rejected = [&] {
    front_.command_stats().rejected(*command);
    if (arity_fits(*command, words)) on_failed(*command, client_);  // else it named no key
  };
  const auto reject = [&](std::string_view error) {
    if (!refuse(error)) return false;
    if (command != nullptr) on_rejected();
    return true;
  };
  if (command == nullptr || !arity_fits(*command, words)) {
    if (is_http(words)) {
      // The rest of the input is HTTP, and must not run as commands.
      if (!refuse("ERR this port speaks the Redis protocol, not HTTP")) return false;
      close_for("that sent HTTP to the port for Redis clients");
      return true;
    }
    if (command != nullptr && command->is<Exec>()) {
      if (!reject("EXECABORT Transaction discarded because of: " +
                  wrong_arity(*command).substr(4))) {
        return false;
      }
      client_.transaction.reset();
      if (client_.tracked != nullptr) client_.tracked->caching.reset();
      return true;
    }
    return reject(command == nullptr ? unknown_command(words) : wrong_arity(*command));
  }
  const Login::Admission admission =
      connection_.login().admit(*command, words, {.request = parsed_, .received = input_.end()},
                                [this](std::string_view error) { return refuse(error); });
  const bool needs_guard = admission != Login::Admission::kTaken || open_guards_ > 0;
  if (needs_guard) [[unlikely]] {
    if (admission == Login::Admission::kWaits) return false;
    if (admission == Login::Admission::kRefused) {
      on_rejected();
      return true;
    }
    // A guarded write may have to be sent again, so only reads and other such writes may follow it.
    if (!must_commit_ && !command->is<ReadHandler>()) {
      if (dispatch_unconfirmed()) return true;
      if (admission != Login::Admission::kTaken) connection_.login().join_barrier(input_.end());
      return false;
    }
  }
  if (!burst_.has_write() && is_write(*command)) {
    burst_.on_first_write(scripts_ == nullptr ? number_ + 1 : number_);
    connection_.grant()->set_writes(true);
  }
  if (parser_.size() > kSmallItemBytes || client_.transaction != nullptr || !burst_.is_on_time() ||
      (!front_.memory().is_ample() && accesses_values(*command, words))) {
    const Verdict verdict = admit_request(*command, words);
    if (verdict == Verdict::kWaits) return false;
    if (verdict == Verdict::kRefused) {
      if (!reject(refusal())) return false;
      if (command->is<Exec>()) client_.transaction.reset();
      if (command->is<Exec>() || is_write(*command)) note_write_refused();
      return true;
    }
  }
  const bool is_ordinary = is_ordinary_client(client_, front_);
  const bool may_have_long_key = parser_.size() > kKeyBytesMax;
  if (!is_ordinary || may_have_long_key || is_shard_) {
    if (client_.only_listens() && !command->has(kListening)) {
      return reject(
          "ERR Can't execute '" + std::string(command->name) +
          "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in "
          "this context");
    }
    if (may_have_long_key && a_key_is_too_long(*command, words)) {
      return reject("ERR a key is at most " + std::to_string(kKeyBytesMax) + " bytes");
    }
    if (!command->has(kLoading) && !front_.server().serves()) {
      return reject("LOADING waiting for " + std::string(kBootstrappingFromDump));
    }
    if (is_shard_) {
      const Routed routed = route(*command, words);
      if (routed != Routed::kHere) return routed == Routed::kRefused;
    }
    if (const Redirect& redirect = *front_.server().redirect(); redirect.has_begun()) [[unlikely]] {
      const std::string moved = redirect.error_for(*command, words);
      // A client of the other port, with or without TLS, could not use the address.
      if (!moved.empty() && client_.unadvertised_address.empty()) return reject(moved);
    }
    if (client_.in_multi()) {
      if (!command->has(kUnqueued)) return defer(*command, words);
      if (unacknowledged_ > 0 && !command->is<Exec>()) return false;
      if (command->has(kWrite) || command->has(kAdmin)) {
        return reject("ERR Command not allowed inside a transaction");
      }
    }
  }

  struct Run {
    Pipeline& self;
    const Command& command;
    Words words;
    bool operator()(std::monostate) { RAM_CHECK(false); }
    bool operator()(ReadHandler) { return self.dispatch_read(command, words); }
    bool operator()(WriteHandler) { return self.dispatch_write(command, words); }
    bool operator()(UpdateHandler) { return self.dispatch_alone(command, words); }
    bool operator()(ControlHandler run) { return self.dispatch_control(command, run, words); }
    bool operator()(Exec) { return self.dispatch_exec(command, words); }
    bool operator()(Scripted) { return self.dispatch_script(command, words); }
  };
  client_.last_command = command;
  // Probes such as RAM.STATUS are read-only too, but they answer in any state.
  const bool reads_data = command->has(kReadonly) && !command->has(kStale);
  if (reads_data || !command->is<ControlHandler>()) front_.note_use();
  const uint64_t last_queued = number_;
  const uint64_t errors_before = front_.stats().errors_replied;
  if (command->blocks != nullptr && command->blocks(words)) [[unlikely]] {
    if (!dispatch_control(*command, command->shortcut, words)) return false;
  } else if (must_commit_) [[unlikely]] {
    if (!send_unconfirmed(*command, words, needs_guard)) return false;
  } else if (!std::visit(Run{*this, *command, words}, command->handler)) {
    return false;
  }
  if (number_ == last_queued) {
    front_.command_stats().answered(*command, client_.active_at,
                                    front_.stats().errors_replied != errors_before);
  }
  ++front_.stats().commands_processed;
  if (is_ordinary) return true;
  if (client_.tracked != nullptr && !client_.in_multi() && !command->has(kKeepsCaching)) {
    client_.tracked->caching.reset();
  }
  if (front_.monitors().are_on()) [[unlikely]] {
    front_.monitors().note(client_, client_.table, *command, words_at(parsed_, parser_.words()));
  }
  return true;
}

void Pipeline::close_for(std::string_view why) {
  front_.closed_clients().add({.why = why, .severity = Severity::kInfo}, client_.address);
  connection_.close_after_reply();
}

bool Pipeline::refuse(std::string_view error) {
  if (!queue_.empty() || must_commit_) return false;
  if (client_.in_multi()) {
    client_.transaction->is_refused = true;
  } else if (client_.tracked != nullptr) {
    client_.tracked->caching.reset();  // CLIENT CACHING was meant for this command
  }
  return reply([&](Reply& to) {
    to.error(error);
    return true;
  });
}

bool Pipeline::dispatch_control(const Command& command, ControlHandler handler, Words words) {
  if (!queue_.empty()) return open_block_early(command);
  ClientCall call(front_, connection_, words, /*in_transaction=*/false);
  call.has_passed_barrier = has_passed_barrier();
  const auto run = [&](Reply& to) {
    if (command.blocks == nullptr || check_numkeys(command, words, to)) handler(call, to);
    return !call.deferred();
  };
  if (command.has(kSubscribes)) {
    // A subscription's confirmation is a message like those that follow, and CLIENT REPLY
    // suppresses neither.
    const bool replies_off = std::exchange(client_.replies_off, false);
    client_.skip_next_reply = false;
    reply(run);
    client_.replies_off = replies_off;
    if (front_.channels().has_cluster_topics()) front_.note_use();
  } else {
    reply(run);
  }
  if (!call.deferred()) return true;
  enqueue({.command = &command,
           .kind = Kind::kCall,
           .exclusive = true,
           .words = 0,
           .call = *call.deferred(),
           .fence = 0,
           .answer = nullptr,
           .begin = parsed_ + parser_.size()},
          words);
  return true;
}

bool Pipeline::dispatch_read(const Command& command, Words words) {
  const size_t keys = count_keys(command, words);
  const bool solo =
      command.has(kSolo) || keys > std::min(front_.options().keys_per_turn, kReadKeysAtOnce);
  if (solo && !queue_.empty()) return false;
  if (solo && command.shortcut != nullptr && command.blocks == nullptr)
    return dispatch_control(command, command.shortcut, words);
  if (must_wait(command, words) || !has_room()) return false;
  const bool has_one_key = keys == 1 && !command.keys.are_scattered;
  const bool waits = !has_one_key && !may_read_now(front_.node(), client_, command, words);
  const uint64_t fence = waits ? barrier_for(parsed_) : 0;
  enqueue({.command = &command,
           .kind = Kind::kRead,
           .exclusive = solo,
           .is_tracked = client_.tracked != nullptr && client_.tracked->remembers(),
           .is_unchecked = has_one_key,
           .words = static_cast<uint32_t>(words.size()),
           .call = 0,
           .fence = fence,
           .answer = nullptr,
           .begin = parsed_},
          words);
  return true;
}

bool Pipeline::has_passed_barrier() const {
  return connection_.login().has_passed_barrier(parsed_);
}

// Without a lease, the user's rights or the client's cache may have taken a barrier already. That
// does not cover the removal of an expired key, which the read itself may just have started.
uint64_t Pipeline::barrier_for(uint64_t position) {
  if (connection_.login().has_passed_barrier(position) && !has_removals_under_way(front_.node())) {
    return NodeCalls::kPassedFence;
  }
  return front_.calls().join_fence(connection_.caller(), client_.reads);
}

void Pipeline::check_reads(size_t first, size_t first_word) {
  std::vector<std::string_view>& scratch = front_.scratch();
  if (scratch.size() < kReadableKeysMax) scratch.resize(kReadableKeysMax);
  const std::span keys(scratch.data(), kReadableKeysMax);
  size_t word = first_word;
  for (size_t next = first; next < queue_.size();) {
    size_t count = 0;
    size_t end = next;
    for (; end < queue_.size() && count < keys.size(); word += queue_[end++].words) {
      const Queued& read = queue_[end];
      if (!read.is_unchecked) continue;
      const Span key = words_[word + static_cast<size_t>(read.command->keys.first)];
      keys[count++] = {input_.from(read.begin).data() + key.offset, key.size};
    }
    if (count == 0) return;
    uint64_t readable =
        readable_keys(front_.node(), client_.table, keys.first(count), client_.reads);
    for (; next < end; ++next) {
      Queued& read = queue_[next];
      if (!std::exchange(read.is_unchecked, false)) continue;
      if ((readable & 1U) == 0) read.fence = barrier_for(read.begin);
      readable >>= 1U;
    }
  }
}

[[gnu::flatten]] bool Pipeline::dispatch_write(const Command& command, Words words) {
  const bool solo = command.has(kSolo);
  if (solo && !queue_.empty()) return false;
  if (must_wait(command, words) || !has_room()) return false;

  Batch& batch = front_.calls().spare_batch();
  connection_.owner_for(command);  // creates it for the context
  std::string error;
  Reply to(error, client_.version);
  if (queue_.empty()) list_growth_ = 0;
  const WriteCall call = run_write(command, context(front_.key_events()), client_.table, words,
                                   batch, to, &list_growth_);
  if (call.needs_attempt || call.answer == nullptr) std::exchange(batch, Batch());
  if (call.needs_attempt) return dispatch_alone(command, words);
  if (call.answer == nullptr) {
    if (!queue_.empty()) return false;
    return reply([&](Reply& out) {
      out.raw(error);
      return true;
    });
  }
  // A failed condition leaves the old value in place, and each result copies it if it has pages. So
  // a deep pipeline must pay for those copies. Unless memory is ample, admit_request() has seen to
  // that.
  const bool owes_copy = batch.steps() > 0 && front_.memory().is_ample();
  const uint32_t index = connection_.commit(batch, parser_.size());
  enqueue({.command = &command,
           .kind = Kind::kWrite,
           .exclusive = solo,
           .words = 0,
           .call = index,
           .fence = 0,
           .answer = call.answer,
           .begin = parsed_ + parser_.size()},
          words);
  if (owes_copy) charge_last(old_value_bytes(front_.node(), client_, command, words));
  return true;
}

}  // namespace ram::resp
