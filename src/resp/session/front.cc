#include "resp/session/front.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "resp/exec/loop_link.h"
#include "resp/exec/script_runner.h"
#include "resp/protocol/words.h"
#include "resp/push/tracking.h"
#include "resp/registry/bootstrap.h"
#include "resp/stats/process_memory.h"

namespace ram::resp {
namespace {

const Status kOkStatus;
// Room is kept for as many writes as the last turn had, up to this.
constexpr size_t kCommitsExpectedMax = 4096;

// What who founds a cluster from a dump waits for.
std::string_view founding_waits_for(const Node& node, bool has_dump) {
  const Moment now = node.moment();
  const std::optional<Found> state = now.get(kFoundingTable, kFoundingKey);
  return !has_dump && state && asks_for_dumps(state->value) ? kDumpIsMissing : kFoundingFromDump;
}

size_t bytes_of(const Result<BatchResult>& result) {
  size_t bytes = 0;
  if (!result.ok()) return bytes;
  for (const Answer& answer : result->answers) bytes += answer.value ? answer.value->size() : 0;
  return bytes;
}

}  // namespace

Front::Front(Node& node, const Clock& clock, Log& log, FrontOptions options,
             std::function<void()> wake)
    : node_(node),
      clock_(clock),
      log_(log),
      options_(std::move(options)),
      guard_(node, options_.users != nullptr ? options_.users
                                             : std::make_shared<access::Users>(node, catalogue())),
      denials_(log),
      wake_(std::move(wake)),
      started_at_(clock.now()),
      resident_at_start_(resident_bytes()),
      command_stats_(clock),
      sweep_at_(started_at_),
      loop_link_(std::make_shared<LoopLink>(*this, node, wake_)),
      scripts_(std::make_unique<ScriptRunner>(node, clock, log)),
      completions_(Completions::create(wake_)),
      channels_(std::make_unique<Channels>(node, completions_, log, options_.master_name)),
      watchers_(std::make_unique<Watchers>(node, *channels_, log, wake_)),
      tracking_(std::make_unique<Tracking>(
          node, *channels_, [this](uint64_t client) { return find(client); }, wake_)) {}

Front::~Front() {
  RAM_CHECK(connections_.empty());
  tracking_.reset();
  watchers_.reset();
  channels_.reset();
  completions_->close();
  loop_link_->close();
}

void Front::add(Connection& connection) {
  ++stats_.connections_received;
  connections_.emplace(connection.client().id, &connection);
}

void Front::remove(Connection& connection) {
  RAM_CHECK(!in_turn_);
  channels_->forget(connection);
  tracking_->end(connection);
  watchers_->forget(connection);
  for (size_t i = 0; i < connection.queue_.size(); ++i) {
    const Connection::Queued& queued = connection.queue_[i];
    if (queued.kind == Connection::Kind::kRead) {
      if (queued.fence != 0) leave_fence(queued.fence);
    } else {
      abandon_call(queued.call);
    }
  }
  if (connection.fence_ != 0) leave_fence(connection.fence_);
  waiting_ -= connection.queue_.size();
  unread_bytes_ -= connection.weight_;
  for (std::vector<Connection*>* list : {&marked_, &for_room_, &next_turn_}) {
    std::erase(*list, &connection);
  }
  for (size_t i = 0; i < fences_.size(); ++i) std::erase(fences_[i].waiting, &connection);
  connections_.erase(connection.client().id);
}

Connection* Front::find(uint64_t client) const {
  const auto found = connections_.find(client);
  return found == connections_.end() ? nullptr : found->second;
}

void Front::stop() {
  watchers_->dismiss_all("this node is stopping; resume the watch at another node");
  for (const auto& [id, connection] : connections_) connection->stop();
}

Result<Owner> Front::owner(uint64_t client) {
  Result<Owner> owner =
      node_.owner([completions = completions_, client] { completions->push_lost(client); });
  if (owner.ok()) owner->require_written_by();  // all connections write through one node
  return owner;
}

void Front::mark(Connection& connection) {
  if (connection.marked_) return;
  connection.marked_ = true;
  marked_.push_back(&connection);
}

void Front::again(Connection& connection) {
  if (next_turn_.empty()) wake_();
  next_turn_.push_back(&connection);
}

void Front::turn() {
  in_turn_ = true;
  guard_.begin_turn();
  // Of the last turn's replies the kernel has taken by now what it can.
  if (too_much_unread()) evict();
  collect();
  watchers_->turn(options_.turn_bytes_max);
  loop_link_->run();
  tracking_->turn();
  absent_keys_.catch_up();
  for (Connection* connection : next_turn_) mark(*connection);
  next_turn_.clear();
  if (has_room()) {
    for (Connection* connection : for_room_) {
      connection->waits_for_room_ = false;
      mark(*connection);
    }
    for_room_.clear();
  }

  pump_marked();
  tell_misses();
  tracking_->settle();
  hand_over();
  for (Connection* connection : pumping_) {
    connection->flush();
    weigh(*connection);
  }
  pumping_.clear();
  command_stats_.settle();

  if (!marked_.empty() || (!for_room_.empty() && has_room()) || too_much_unread()) wake_();
  in_turn_ = false;
}

void FrontStats::count_error(std::string_view line) {
  constexpr size_t kWordsMax = 128;
  ++errors_replied;
  const std::string_view word = line.substr(0, std::min<size_t>(line.find_first_of(" \r"), 32));
  const auto known = errors.find(word);
  if (known != errors.end()) {
    ++known->second;
  } else {
    ++errors[errors.size() < kWordsMax ? one_word(word) : "other"];
  }
}

void Front::reset_stats() {
  stats_ = {};
  command_stats_.reset();
  rate_history_.reset();
  commands_at_sweep_ = evictions_logged_ = 0;
}

void Front::pump_marked() {
  pumping_.swap(marked_);
  size_t pumped = 0;
  // Once there is too much to read, the others have the next turn.
  while (pumped < pumping_.size() && !too_much_unread()) {
    Connection& connection = *pumping_[pumped++];
    connection.marked_ = false;
    connection.pump();
    weigh(connection);
  }
  const auto rest = pumping_.begin() + static_cast<std::ptrdiff_t>(pumped);
  marked_.insert(marked_.begin(), rest, pumping_.end());
  pumping_.erase(rest, pumping_.end());
}

bool Front::serves() const {
  if (settled_) return true;
  const Moment now = node_.moment();
  if (now.get(kFoundingTable, kFoundingKey)) return false;
  settled_ = now.revision() != 0;
  return settled_ || !options_.founds_from_dump;
}

NodeStatus Front::as_served(NodeStatus status) const {
  if (status.state != NodeState::kOk || serves()) return status;
  status.state = NodeState::kJoining;
  status.role = NodeRole::kJoining;
  status.waiting_for = founding_waits_for(node_, options_.founds_from_dump);
  return status;
}

void Front::sweep() {
  const Instant now = clock_.now();
  if (now > sweep_at_) {
    const std::chrono::duration<double> since = now - sweep_at_;
    const auto commands = static_cast<double>(stats_.commands_processed - commands_at_sweep_);
    stats_.commands_per_second = static_cast<uint64_t>(commands / since.count());
    rate_history_.record(command_stats_, clock_.wall(), now - sweep_at_);
  }
  commands_at_sweep_ = stats_.commands_processed;
  sweep_at_ = now;
  if (options_.on_sweep) options_.on_sweep(stats_.commands_per_second, connections_.size());
  guard_.begin_turn();
  look_at_listeners();
  for (const auto& [id, connection] : connections_) connection->sweep(now);
  weigh_all();
  log_evictions();
  slow_clients_.sweep(log_);
  if (quorum_.is_cut_off()) {
    watchers_->dismiss_all(kWhyCutOff);
    channels_->dismiss_all(kWhyCutOff);
  }
  quorum_.look();
  channels_->sweep();
  tracking_->sweep(options_.request_timeout);
  watchers_->sweep();
  absent_keys_.sweep();
  guard_.sweep();
  denials_.sweep(now);
  node_.status([peak = memory_peak_](const Result<NodeStatus>& status) {
    if (status.ok() && status->memory_bytes > *peak) *peak = status->memory_bytes;
  });
}

void Front::look_at_listeners() {
  for (const auto& [id, connection] : connections_) connection->look_at_rights();
}

void Front::look_up_key_events() const {
  key_events_as_of_ = guard_.revision();
  const Moment now = node_.moment();
  const std::optional<Found> wanted = now.get(value::kSettingsTable, value::kKeyEventsSetting);
  key_events_ = value::KeyEvents::read(wanted ? wanted->value : "").value_or(value::KeyEvents());
}

void Front::miss(std::span<const Looked> looked) {
  if (!key_events().have_misses()) return;
  for (const Looked& each : looked) {
    if (!each.revision) missed_.push_back(each);
  }
}

void Front::tell_misses() {
  for (const Looked& each : std::exchange(missed_, {})) {
    key_events().tell_miss(each.table, each.key,
                           [this](std::string_view channel, std::string_view text) {
                             channels_->tell_here(channel, text);
                           });
  }
}

// ---- what is unread ----

size_t Front::output_bytes_max() const {
  return is_crowded() ? output_bytes_least() : options_.output_bytes_max;
}

size_t Front::output_bytes_least() const {
  return std::min(options_.turn_bytes_max, options_.output_bytes_max);
}

void Front::weigh(Connection& connection) {
  const size_t weight = connection.unread_bytes() - connection.shared_bytes();
  unread_bytes_ = unread_bytes_ - connection.weight_ + weight;
  connection.weight_ = weight;
}

// Reading makes a connection lighter without our noticing.
void Front::weigh_all() {
  for (const auto& [id, connection] : connections_) weigh(*connection);
}

void Front::evict() {
  weigh_all();
  if (!too_much_unread()) return;
  const Instant now = clock_.now();
  struct Candidate {
    bool reads_nothing;
    double burden;
    Connection* connection;
  };
  std::vector<Candidate> candidates;
  for (const auto& [id, connection] : connections_) {
    const size_t unread = connection->unread_bytes();
    if (unread == 0) continue;
    // Whoever reads is closed after those that do not, unless these have left little.
    const bool much = unread > output_bytes_least();
    candidates.push_back(
        {much && connection->reads_nothing(now), connection->burden(), connection});
  }
  std::stable_sort(
      candidates.begin(), candidates.end(), [](const Candidate& a, const Candidate& b) {
        return std::pair(a.reads_nothing, a.burden) > std::pair(b.reads_nothing, b.burden);
      });
  // What they share goes after this turn, if nobody else has it: the next one looks again.
  size_t leaving = 0;
  for (const auto& [reads_nothing, burden, connection] : candidates) {
    if (unread_bytes() <= options_.all_unread_bytes_max + leaving) return;
    leaving += connection->shared_bytes();
    ++stats_.connections_evicted;
    last_evicted_ =
        connection->client().address + " unread=" + std::to_string(connection->unread_bytes());
    connection->evict();
    weigh(*connection);
  }
}

// Not one line for each: there may be thousands.
void Front::log_evictions() {
  const uint64_t closed =
      stats_.connections_evicted - std::exchange(evictions_logged_, stats_.connections_evicted);
  if (closed == 0) return;
  log_.warning("closed clients=" + std::to_string(closed) +
               " that left most of their replies unread, the last one client=" + last_evicted_ +
               ": all together may leave " + std::to_string(options_.all_unread_bytes_max) +
               " bytes unread");
}

// ---- what the node answered ----

void Front::collect() {
  // What was heard goes out a turn's worth at a time, the last here first: between them others are
  // answered, and the kernel takes what was sent. What comes meanwhile is left where it is.
  const bool has_rest = !completed_.heard.empty();
  completions_->take(completed_);
  if (!has_rest) std::ranges::reverse(completed_.heard);
  const uint64_t sent_before = stats_.output_bytes;
  while (!completed_.heard.empty() && stats_.output_bytes - sent_before < options_.turn_bytes_max) {
    channels_->deliver(completed_.heard.back());
    completed_.heard.pop_back();
  }
  if (has_rest || !completed_.heard.empty()) wake_();
  for (const uint64_t client : completed_.lost) {
    // At once: another may own them soon.
    if (Connection* const connection = find(client)) connection->kill();
  }
  for (const uint64_t client : completed_.counted) {
    if (Connection* const connection = find(client)) Channels::on_counted(*connection);
  }
  for (Completed::Write& write : completed_.writes) {
    Call& call = calls_[write.call];
    writing_bytes_ -= call.bytes;
    call.bytes = 0;
    if (call.connection == nullptr) {
      release_call(write.call);
      continue;
    }
    call.result = std::move(write.result);
    Tracked* const tracked = call.connection->client().tracked.get();
    if (tracked != nullptr && call.result.ok()) tracked->wrote(call.result->revision);
    call.result_bytes = bytes_of(call.result);
    call.connection->results_bytes_ += call.result_bytes;
    call.done = true;
    mark(*call.connection);
  }
  for (Completed::Call& answered : completed_.calls) {
    Call& call = calls_[answered.call];
    if (call.connection == nullptr) {
      release_call(answered.call);
      continue;
    }
    call.answer = std::move(answered.answer);
    call.done = true;
    mark(*call.connection);
  }
  for (Completed::Fence& ended : completed_.fences) {
    Fence& fence = fences_[ended.number - first_fence_];
    fence.done = true;
    fence.status = std::move(ended.status);
    if (fence.status.ok()) fences_ok_ = std::max(fences_ok_, ended.number);
    for (Connection* connection : fence.waiting) mark(*connection);
    fence.waiting.clear();
  }
  forget_fences();
  completed_.writes.clear();
  completed_.calls.clear();
  completed_.fences.clear();
  completed_.lost.clear();
  completed_.counted.clear();
}

void Front::hand_over() {
  scripts_->go();
  if (!commits_.empty()) {
    completions_->expect(commits_.size());
    const size_t count = commits_.size();
    node_.commit(std::exchange(commits_, {}), {.timeout = options_.request_timeout});
    commits_.reserve(std::min(count, kCommitsExpectedMax));
  }
  // After the commits, so that the reads do not wait for a pass of the node more than the writes.
  if (fence_wanted_) {
    fence_wanted_ = false;
    completions_->expect(1);
    const uint64_t number = first_fence_ + fences_.size() - 1;
    node_.fence({.reads = fence_reads_, .timeout = options_.request_timeout},
                [completions = completions_.get(), number](Status status) {
                  completions->push_fence(number, std::move(status));
                });
  }
}

// ---- calls ----

bool Front::has_room() const {
  return waiting_ < options_.waiting_commands_max && writing_bytes_ < options_.writing_bytes_max;
}

bool Front::admit(Connection& connection) {
  if (connection.queue_.empty() || has_room()) return true;
  if (!connection.waits_for_room_) {
    connection.waits_for_room_ = true;
    for_room_.push_back(&connection);
  }
  return false;
}

uint32_t Front::new_call(Connection& connection) {
  if (free_calls_.empty()) {
    calls_.emplace_back();
    free_calls_.push_back(static_cast<uint32_t>(calls_.size() - 1));
  }
  const uint32_t index = free_calls_.back();
  free_calls_.pop_back();
  calls_[index].connection = &connection;
  return index;
}

void Front::release_call(uint32_t index) {
  Call& call = calls_[index];
  if (call.connection != nullptr) call.connection->results_bytes_ -= call.result_bytes;
  call.result_bytes = 0;
  call.connection = nullptr;
  call.done = false;
  call.answer = nullptr;
  // A large old value goes now, not when the place is used again.
  call.result = BatchResult();
  free_calls_.push_back(index);
}

void Front::abandon_call(uint32_t index) {
  if (calls_[index].done) return release_call(index);
  calls_[index].connection = nullptr;
}

uint32_t Front::commit(Connection& connection, Batch batch, size_t bytes) {
  const uint32_t index = new_call(connection);
  calls_[index].bytes = bytes;
  writing_bytes_ += bytes;
  if (connection.owner()) batch.written_by(*connection.owner());
  commits_.push_back(
      {std::move(batch), [completions = completions_.get(), index](Result<BatchResult> result) {
         completions->push(index, std::move(result));
       }});
  return index;
}

uint32_t Front::begin_call(Connection& connection) {
  completions_->expect(1);
  return new_call(connection);
}

// ---- fences ----

uint64_t Front::join_fence(Connection& connection) {
  if (!fence_wanted_) {
    fence_wanted_ = true;
    // A fence does for all before it: none asks less than one that is under way.
    if (fences_.empty()) fence_reads_ = Reads::kLocal;
    fences_.push({});
  }
  // Who reads whatever is there waits as the others do: not they as he would.
  const Reads reads = connection.client_.reads;
  if (reads != Reads::kStale) fence_reads_ = std::max(fence_reads_, reads);
  const uint64_t number = first_fence_ + fences_.size() - 1;
  Fence& fence = fences_.back();
  ++fence.uses;
  if (connection.fence_joined_ != number) {
    connection.fence_joined_ = number;
    fence.waiting.push_back(&connection);
  }
  return number;
}

const Status* Front::fence_status(uint64_t number) const {
  if (number <= fences_ok_) return &kOkStatus;
  const Fence& fence = fences_[number - first_fence_];
  return fence.done ? &fence.status : nullptr;
}

void Front::leave_fence(uint64_t number) {
  Fence& fence = fences_[number - first_fence_];
  RAM_CHECK(fence.uses > 0);
  --fence.uses;
  forget_fences();
}

void Front::forget_fences() {
  // The last one may not have been asked for yet, then it is not done either.
  while (!fences_.empty() && fences_.front().done && fences_.front().uses == 0) {
    fences_.pop();
    ++first_fence_;
  }
}

}  // namespace ram::resp
