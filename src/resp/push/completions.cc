#include "resp/push/completions.h"

#include <utility>

#include "base/check.h"
#include "base/limits.h"

namespace ram::resp {

void Completed::clear() {
  writes.clear();
  calls.clear();
  fences.clear();
  lost.clear();
  heard.clear();
  heard_bytes = 0;
  missed = false;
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

void Completions::expect_one_less() {
  std::shared_ptr<Completions> last;  // let go of after the lock
  const std::lock_guard lock(mutex_);
  RAM_CHECK(expected_ > 0);
  if (--expected_ == 0) last = std::move(self_);
}

template <class Add>
void Completions::push_one(Add add) {
  std::shared_ptr<Completions> last;  // let go of after the lock
  const std::lock_guard lock(mutex_);
  RAM_CHECK(expected_ > 0);
  if (--expected_ == 0) last = std::move(self_);
  if (closed_) return;
  const bool was_empty = waiting_.empty();
  add(waiting_);
  if (was_empty) wake_();
}

void Completions::push(uint32_t call, Result<BatchResult> result) {
  push_one([&](Completed& to) { to.writes.push_back({call, std::move(result)}); });
}

void Completions::push(uint32_t call, AnswerFunction answer) {
  push_one([&](Completed& to) { to.calls.push_back({call, std::move(answer)}); });
}

void Completions::push_fence(uint64_t number, Status status) {
  push_one([&](Completed& to) { to.fences.push_back({number, std::move(status)}); });
}

void Completions::push_lost(uint64_t client) {
  const std::lock_guard lock(mutex_);
  if (closed_) return;
  const bool was_empty = waiting_.empty();
  waiting_.lost.push_back(client);
  if (was_empty) wake_();
}

void Completions::push_heard(uint64_t topic, const Result<Message>& heard) {
  Completed::Heard entry{.topic = topic, .channel = {}, .text = {}, .ended = heard.status()};
  if (heard.ok()) {
    entry.channel = heard->channel;
    entry.text = heard->text;
  }
  push_unasked(std::move(entry));
}

void Completions::push_change(uint64_t watch, std::shared_ptr<const ChangeText> change) {
  push_unasked(
      {.topic = watch, .channel = {}, .text = {}, .ended = {}, .change = std::move(change)});
}

void Completions::push_unasked(Completed::Heard entry) {
  size_t bytes = sizeof entry + entry.channel.size() + entry.text.size();
  const ChangeText* const change = entry.change.get();
  const std::lock_guard lock(mutex_);
  if (closed_) return;
  if (change != nullptr && change != counted_) bytes += change->bytes.size();
  const bool was_empty = waiting_.empty();
  // Nothing is heard behind what was skipped.
  if (waiting_.missed || waiting_.heard_bytes + bytes > kMessagesWaitingBytesMax) {
    waiting_.missed = true;
  } else {
    if (change != nullptr) counted_ = change;
    waiting_.heard_bytes += bytes;
    waiting_.heard.push_back(std::move(entry));
  }
  if (was_empty) wake_();
}

void Completions::take(Completed& out) {
  RAM_CHECK(out.writes.empty() && out.calls.empty() && out.fences.empty() && out.lost.empty());
  const std::lock_guard lock(mutex_);
  std::swap(waiting_.writes, out.writes);
  std::swap(waiting_.calls, out.calls);
  std::swap(waiting_.fences, out.fences);
  std::swap(waiting_.lost, out.lost);
  if (!out.heard.empty()) return;
  std::swap(waiting_.heard, out.heard);
  counted_ = nullptr;
  out.heard_bytes = std::exchange(waiting_.heard_bytes, 0);
  out.missed = std::exchange(waiting_.missed, false);
}

void Completions::close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  wake_ = nullptr;
  waiting_.clear();
}

}  // namespace ram::resp
