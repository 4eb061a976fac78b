#include "changes/watches.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/home_process.h"
#include "base/limits.h"
#include "base/listener_limit.h"

namespace ram::changes {
namespace {

Place later(const Place& a, const Place& b) {
  return is_before(a, b) ? b : a;
}

Status value_is_lost() {
  return Status::overloaded(std::string(kValueIsLost) + kStartOver);
}

// A change of the history with its deferred value, which is read at most once.
class WholeChange {
 public:
  explicit WholeChange(const Change& change) : change_(change) {}

  // Null: the value is lost.
  const Change* get() {
    const DeferredValue* const deferred = DeferredValue::of(change_);
    if (deferred == nullptr) return &change_;
    if (!whole_) {
      whole_ = change_;
      bytes_ = deferred->read();
      if (bytes_) whole_->value = *bytes_;
    }
    return bytes_ ? &*whole_ : nullptr;
  }

 private:
  const Change& change_;
  std::optional<Change> whole_;
  std::optional<std::string> bytes_;
};

}  // namespace

// One watcher. It is in the index, or queued for it, until its watch is cancelled or ends.
struct Watcher {
  void hear(const Result<Change>& heard) {
    const std::lock_guard lock(calling);
    if (ended) return;
    ended = !heard.ok();
    // Advance first: a thread that sees the listener's effects must not find an earlier position.
    if (heard.ok()) reach(heard->place);
    is_called = true;
    listener(heard);
    is_called = false;
    if (ended) listener = nullptr;
  }
  void deliver(const Change& change, WholeChange& whole) {
    if (is_stuck) return;
    const Change* const heard = defers_values ? &change : whole.get();
    if (heard != nullptr) return hear(*heard);
    is_stuck = true;
    hear(value_is_lost());
  }
  // Releases the listener, and whatever it has captured, once it may not be called any more.
  void end() {
    const std::lock_guard lock(calling);
    ended = true;
    if (!is_called) listener = nullptr;
  }

  // All changes up to `place` were delivered. While this watcher is in the index, the index's
  // position may be further ahead.
  void reach(const Place& place) {
    const std::lock_guard lock(placing);
    if (!is_stuck) last = later(last, place);
  }
  Place reached() const {
    const std::lock_guard lock(placing);
    return last;
  }

  std::weak_ptr<Watches> watches;
  Topic topic;
  History::Start start;
  std::atomic<bool> defers_values{false};
  // It has ended at a lost value. It stays in the index, but its place no longer advances.
  std::atomic<bool> is_stuck{false};
  // Under the lock of Watches.
  bool is_listed = true;
  bool is_in_index = false;
  // A separate lock, taken last, because the position outlives Watches.
  mutable std::mutex placing;
  Place last;
  // Held while the listener runs. It is recursive because a listener may cancel its own watch.
  std::recursive_mutex calling;
  bool is_called = false;
  bool ended = false;
  Watches::Listener listener;
  const HomeProcess home;
};

}  // namespace ram::changes

namespace ram {

struct Watch::Inside : changes::Watcher {};

Watch::Watch() = default;
Watch::Watch(std::shared_ptr<Inside> inside) : inside_(std::move(inside)) {}
Watch::Watch(Watch&& other) noexcept = default;

Watch& Watch::operator=(Watch&& other) noexcept {
  Watch before(std::exchange(inside_, std::exchange(other.inside_, nullptr)));
  return *this;
}

Watch::~Watch() {
  if (inside_ == nullptr) return;
  if (inside_->home.is_elsewhere()) return;  // after a fork, its locks may be held for ever
  if (const auto watches = inside_->watches.lock()) watches->remove(inside_);
  inside_->end();
}

Place Watch::place() const {
  if (inside_ == nullptr || inside_->home.is_elsewhere()) return {};
  const auto watches = inside_->watches.lock();
  return watches == nullptr ? inside_->reached() : watches->place_of(*inside_);
}

Result<Place> Watch::replay(const Place& after,
                            const std::function<bool(const Change&)>& each) const {
  const bool is_here = inside_ != nullptr && !inside_->home.is_elsewhere();
  const auto watches = is_here ? inside_->watches.lock() : nullptr;
  if (watches == nullptr) return Status::unavailable("this watch has no running node");
  bool is_lost = false;
  bool has_delivered = false;
  Result<Place> reached = watches->history().replay(after, [&](const Change& change) {
    if (!inside_->topic.covers(change)) return true;
    changes::WholeChange whole(change);
    const Change* const heard = inside_->defers_values ? &change : whole.get();
    is_lost = heard == nullptr;
    has_delivered |= !is_lost;
    return !is_lost && each(*heard);
  });
  // The changes already delivered remain valid; the next call reports the gap.
  if (is_lost && !has_delivered) return Status::invalid(changes::value_is_lost().message());
  return reached;
}

}  // namespace ram

namespace ram::changes {
namespace {

// The approximate memory of a watch, apart from its names.
constexpr size_t kWatchBytes = 512;

size_t bytes_of(const Topic& topic) {
  return kWatchBytes + topic.key.size() + (topic.table ? topic.table->size() : 0);
}

}  // namespace

// ---- registration ----

Result<Watch> Watches::watch(Topic topic, const std::optional<Place>& after, Listener listener) {
  if (topic.key.size() > kKeyBytesMax ||
      (topic.table && topic.table->size() > kTableNameBytesMax)) {
    return Status::invalid("a key has at most " + std::to_string(kKeyBytesMax) +
                           " bytes, and a table's name " + std::to_string(kTableNameBytesMax));
  }
  auto watcher = std::make_shared<Watch::Inside>();
  watcher->watches = weak_from_this();
  watcher->topic = std::move(topic);
  watcher->listener = std::move(listener);
  const size_t bytes = bytes_of(watcher->topic);
  {
    const std::lock_guard lock(mutex_);
    if (bytes_ + bytes > listener_bytes_max(memory_limit_)) return too_many_listeners("watches");
    // Count the watch first, so that every change added after find() wakes the delivering thread.
    listed_.fetch_add(1);
    const Result<History::Start> start = history_.find(after);
    if (!start.ok()) {
      listed_.fetch_sub(1);
      return start.status();
    }
    watcher->start = *start;
    watcher->last = start->after;
    bytes_ += bytes;
    begun_.push_back(watcher);
  }
  ring();
  return Watch(std::move(watcher));
}

void Watches::defer_values(Watch& watch) {
  if (watch.inside_ != nullptr) watch.inside_->defers_values = true;
}

// Requires: the lock.
void Watches::unlist(Watcher& watcher) {
  watcher.is_listed = false;
  bytes_ -= bytes_of(watcher.topic);
  listed_.fetch_sub(1);
}

void Watches::remove(const std::shared_ptr<Watcher>& watcher) {
  const std::lock_guard lock(mutex_);
  if (!watcher->is_listed) return;
  unlist(*watcher);
  gone_.push_back(watcher);
}

Place Watches::place_of(const Watcher& watcher) const {
  const std::lock_guard lock(mutex_);
  return watcher.is_in_index && !watcher.is_stuck ? later(watcher.reached(), reached_)
                                                  : watcher.reached();
}

// ---- delivery ----

void Watches::ring() {
  if (listed_.load() == 0) return;
  rung_.fetch_add(1);
  rung_.notify_one();
}

void Watches::stop() {
  stopped_.store(true);
  rung_.fetch_add(1);
  rung_.notify_one();
}

void Watches::deliver_until_stopped() {
  for (bool last = false; !last;) {
    const uint32_t rung = rung_.load();
    last = stopped_.load();
    while (tell()) {
    }
    if (!last) rung_.wait(rung);
  }
}

bool Watches::tell() {
  Watchers begun, gone;
  {
    const std::lock_guard lock(mutex_);
    begun.swap(begun_);
    gone.swap(gone_);
    // While there are no watches, skip to the end of the history.
    if (index_.is_empty()) {
      if (const Result<History::Start> end = history_.find({}); end.ok()) {
        next_ = end->block;
        reached_ = end->after;
      }
    }
  }
  // Listeners may start further watches.
  bool is_more = !begun.empty();
  if (is_more) catch_up(begun);
  for (const auto& watcher : gone) index_.remove(watcher->topic, *watcher);
  if (!index_.is_empty()) is_more |= go_on(index_, next_, UINT64_MAX);
  return is_more;
}

// New watches catch up together. So when many clients move here from another node, the changes that
// they missed are read only once.
void Watches::catch_up(const Watchers& begun) {
  Index index;
  uint64_t next = next_;
  for (const auto& watcher : begun) {
    next = std::min(next, watcher->start.block);
    index.add(watcher->topic, watcher);
  }
  while (next < next_) go_on(index, next, next_);
  const std::lock_guard lock(mutex_);
  index.for_each([](Watcher& watcher) { watcher.is_in_index = true; });
  index_.merge(std::move(index));
}

// Delivers some blocks, starting at `next`, to the watches in `index`. Returns false if there are
// none yet.
bool Watches::go_on(Index& index, uint64_t& next, uint64_t until) {
  const History::Piece piece = history_.read(next, until);
  if (!piece.lost.ok()) end_those_before(piece.first, piece.lost, index);
  for (const Block& block : piece.blocks) {
    block.for_each({}, [&](const Change& change) {
      WholeChange whole(change);
      index.for_each(change, [&](Watcher& watcher) {
        if (is_before(watcher.start.after, change.place)) watcher.deliver(change, whole);
      });
      return true;
    });
  }
  next = piece.first + piece.blocks.size();
  if (&index == &index_) {
    const std::lock_guard lock(mutex_);
    reached_ = piece.up_to;
  }
  return !piece.blocks.empty();
}

void Watches::end_those_before(uint64_t block, const Status& why, Index& index) {
  std::vector<Watcher*> late;
  index.for_each([&](Watcher& watcher) {
    if (watcher.start.block < block) late.push_back(&watcher);
  });
  for (Watcher* const watcher : late) {
    {
      const std::lock_guard lock(mutex_);
      if (std::exchange(watcher->is_in_index, false)) watcher->reach(reached_);
      if (watcher->is_listed) unlist(*watcher);
    }
    watcher->hear(why);
    index.remove(watcher->topic, *watcher);
  }
}

}  // namespace ram::changes
