#include "resp/push/completions.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"

namespace ram::resp {

size_t Completed::Write::value_bytes() const {
  size_t bytes = 0;
  if (!result->ok()) return bytes;
  for (const Answer& answer : (*result)->answers) bytes += answer.value ? answer.value->size() : 0;
  return bytes;
}

bool Completed::is_light() const {
  constexpr size_t kResultsMax = 4;
  constexpr size_t kBytesMax = size_t{16} << 10U;
  if (replies.size() + writes.size() + heard.size() > kResultsMax) return false;
  size_t bytes = answer_bytes.size();
  for (const Heard& each : heard) bytes += each.channel.size() + each.text.size();
  for (const Write& each : writes) {
    const Result<BatchResult>& result = *each.result;
    if (!result.ok() || result->answers.size() > kResultsMax) return false;
    bytes += each.first_value.size() + each.value_bytes();
  }
  return bytes <= kBytesMax && calls.empty() && fences.empty() && lost.empty() && counted.empty();
}

void Completed::clear() {
  replies.clear();
  answer_bytes.clear();
  writes.clear();
  calls.clear();
  fences.clear();
  lost.clear();
  counted.clear();
  heard.clear();
}

std::shared_ptr<Completions> Completions::create(std::function<void()> wake) {
  std::shared_ptr<Completions> created(new Completions(std::move(wake)));
  created->weak_ = created;
  return created;
}

void Completions::expect(size_t count) {
  const std::lock_guard lock(mutex_);
  if (expected_ == 0 && count > 0) self_ = weak_.lock();
  expected_ += count;
}

template <class Add>
void Completions::add_and_wake(std::unique_lock<std::mutex>& lock, Add add, bool wakes) {
  if (closed_) return;
  const bool was_empty = waiting_.empty();
  add(waiting_);
  has_any_.store(true, std::memory_order_release);
  if (!wakes || !(was_empty || is_offered_)) return;
  const bool offers = is_offered_ = offer_ && waiting_.is_light();
  if (offers && !was_empty) return;
  // The woken thread often preempts this one, and would then block in take().
  const std::lock_guard waking(wake_mutex_);
  lock.unlock();
  offers ? offer_() : wake_();
}

template <class Add>
void Completions::push_expected(size_t count, Add add, bool wakes) {
  std::shared_ptr<Completions> last;  // let go of after the lock
  std::unique_lock lock(mutex_);
  RAM_CHECK(expected_ >= count);
  expected_ -= count;
  if (expected_ == 0) last = std::move(self_);
  add_and_wake(lock, add, wakes);
}

void Completions::push(uint32_t call, Result<BatchResult> result) {
  auto decoded = std::make_unique<Result<BatchResult>>(std::move(result));
  push_expected(1, [&](Completed& to) {
    to.writes.push_back({call, to.replies.size(), std::move(decoded)});
  });
}

void Completions::push_shared(uint32_t call, BatchResult result, SharedBytes first_value) {
  auto decoded = std::make_unique<Result<BatchResult>>(std::move(result));
  push_expected(1, [&](Completed& to) {
    to.writes.push_back({call, to.replies.size(), std::move(decoded), std::move(first_value)});
  });
}

void Completions::push(std::span<const ShortReply> replies, std::string_view answer_bytes) {
  push_expected(replies.size(), [&](Completed& to) {
    to.replies.insert(to.replies.end(), replies.begin(), replies.end());
    to.answer_bytes += answer_bytes;
  });
}

void Completions::push(uint32_t call, AnswerFunction answer) {
  push_expected(1, [&](Completed& to) { to.calls.push_back({call, std::move(answer)}); });
}

void Completions::push_without_waking(uint32_t call, AnswerFunction answer) {
  push_expected(
      1,
      [&](Completed& to) {
        to.calls.push_back({call, std::move(answer)});
      },
      /*wakes=*/false);
}

void Completions::push_fence(uint64_t number, Status status) {
  push_expected(1, [&](Completed& to) { to.fences.push_back({number, std::move(status)}); });
}

template <class Add>
void Completions::push_unasked(Add add) {
  std::unique_lock lock(mutex_);
  add_and_wake(lock, add);
}

void Completions::push_lost(uint64_t client) {
  push_unasked([client](Completed& to) { to.lost.push_back(client); });
}

void Completions::push_counted(uint64_t client) {
  push_unasked([client](Completed& to) { to.counted.push_back(client); });
}

void Completions::push_heard(uint64_t topic, const Result<Message>& heard) {
  constexpr size_t kAllowanceBytes = size_t{1} << 20;
  Completed::Heard entry{.topic = topic, .channel = {}, .text = {}, .ended = heard.status()};
  if (heard.ok()) {
    entry.channel = heard->channel;
    entry.text = heard->text;
  }
  const size_t bytes = sizeof entry + entry.channel.size() + entry.text.size();
  push_unasked([&](Completed& to) {
    const bool is_full =
        heard_bytes_ > heard_bytes_max_ || heard_bytes_ + bytes > kMessagesWaitingBytesMax;
    if (!beyond_limit_.empty() || is_full) {
      size_t& used = beyond_limit_[topic];
      if (used == SIZE_MAX) return;  // nothing is heard behind a gap
      used += bytes;
      const size_t most = heard_bytes_max_ + std::max(heard_bytes_max_, kValueBytesMax);
      if (used > kAllowanceBytes || heard_bytes_ + bytes > most) {
        used = SIZE_MAX;
        to.heard.push_back(
            {.topic = topic,
             .channel = {},
             .text = {},
             .ended = Status::overloaded(
                 "messages were published on a channel faster than this node could deliver them")});
        return;
      }
    }
    heard_bytes_ += bytes;
    to.heard.push_back(std::move(entry));
  });
}

void Completions::limit_messages(size_t bytes) {
  const std::lock_guard lock(mutex_);
  heard_bytes_max_ = std::min(bytes, kMessagesWaitingBytesMax);
}

void Completions::take(Completed& out) {
  take_if(out, [](const Completed&) { return true; });
}

bool Completions::take_if(Completed& out, FunctionRef<bool(const Completed&)> accepts) {
  RAM_CHECK(out.writes.empty() && out.calls.empty() && out.fences.empty() && out.lost.empty());
  RAM_CHECK(out.counted.empty() && out.replies.empty() && out.answer_bytes.empty());
  const std::lock_guard lock(mutex_);
  if (!accepts(waiting_)) return false;
  is_offered_ = false;
  std::swap(waiting_.replies, out.replies);
  std::swap(waiting_.answer_bytes, out.answer_bytes);
  std::swap(waiting_.writes, out.writes);
  std::swap(waiting_.calls, out.calls);
  std::swap(waiting_.fences, out.fences);
  std::swap(waiting_.lost, out.lost);
  std::swap(waiting_.counted, out.counted);
  has_any_.store(!out.heard.empty() && !waiting_.heard.empty(), std::memory_order_relaxed);
  if (!out.heard.empty()) return true;
  std::swap(waiting_.heard, out.heard);
  heard_bytes_ = 0;
  beyond_limit_.clear();
  return true;
}

void Completions::close() {
  const std::lock_guard lock(mutex_);
  const std::lock_guard waking(wake_mutex_);
  closed_ = true;
  wake_ = offer_ = nullptr;
  waiting_.clear();
}

}  // namespace ram::resp
