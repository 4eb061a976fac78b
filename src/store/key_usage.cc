#include "store/key_usage.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/table_name.h"

namespace ram::store {
namespace {

constexpr auto kRelaxed = std::memory_order_relaxed;

// A cell is stamp:32 id:24 count:8, or 0 if it is empty. The id's low byte is that of the bucket's
// number.
constexpr size_t kUsageBucketsMin = 256;
constexpr uint32_t kIdMask = 0xffffff00;

constexpr size_t kStampsPerTurnover = 64;
constexpr size_t kBucketsPerTick = 256;
// Counts are halved when the keys have been replaced four times. An overwrite counts for less than
// a new key, so that one busy counter does not erase the history.
constexpr uint64_t kNewKeyWeight = 16;
constexpr uint64_t kHalvingWeightPerKey = 4 * kNewKeyWeight;
constexpr uint32_t kAgeMax = uint32_t{1} << 30U;

uint64_t make_cell(uint32_t id, uint8_t count, uint64_t stamp) {
  return stamp << 32U | (id & kIdMask) | count;
}
uint8_t uses_of(uint64_t cell) {
  return static_cast<uint8_t>(cell);
}
uint32_t age_of(uint64_t cell, uint64_t stamp) {
  return static_cast<uint32_t>(stamp - (cell >> 32U));
}

struct FoundCell {
  std::atomic<uint64_t>* place = nullptr;
  uint64_t cell = 0;
};
FoundCell find_cell(std::span<std::atomic<uint64_t>> bucket, uint32_t id) {
  for (std::atomic<uint64_t>& place : bucket) {
    const uint64_t cell = place.load(kRelaxed);
    if (((cell ^ id) & kIdMask) == 0 && cell != 0) return {&place, cell};
  }
  return {};
}

// About five million uses take a count to 255.
uint8_t incremented(uint8_t count, uint32_t chance) {
  constexpr uint8_t kLinear = 7;
  const uint64_t step = count > kLinear ? count - kLinear + 1U : 1U;
  const bool rises = count < UINT8_MAX && (step * step * chance) >> 32U == 0;
  return static_cast<uint8_t>(count + (rises ? 1 : 0));
}

}  // namespace

// ---- any thread ----

KeyUsage::Bucket* KeyUsage::bucket_of(uint32_t id) const {
  // acquire: pairs with replace().
  const Buckets* const buckets = published_.load(std::memory_order_acquire);
  return buckets == nullptr ? nullptr : &(*buckets)[id & (buckets->size() - 1)];
}

void KeyUsage::prefetch(std::string_view table, uint64_t hash) const {
  __builtin_prefetch(bucket_of(id_of(table, hash)));
}

void KeyUsage::on_read(std::string_view table, uint64_t hash, uint32_t chance) const {
  if (is_system_table(table)) return;
  const uint32_t id = id_of(table, hash);
  const int uses = use(id, chance);
  if (uses < 0 || queued() >= kQueuedMax) return;
  const size_t at = queued_.fetch_add(1, kRelaxed);
  if (at >= kQueuedMax) return;
  queue_[at].store(uint64_t{id} << 8U | static_cast<uint8_t>(uses), kRelaxed);
}

int KeyUsage::use(uint32_t id, uint32_t chance) const {
  Bucket* const bucket = bucket_of(id);
  if (bucket == nullptr) return -1;
  const auto [place, old] = find_cell(*bucket, id);
  const uint8_t uses = mode() == Mode::kFrequency ? incremented(uses_of(old), chance) : 0;
  const uint64_t cell = make_cell(id, uses, stamp_.load(kRelaxed));
  if (cell == old) return -1;
  place != nullptr ? place->store(cell, kRelaxed) : insert(*bucket, cell);
  return uses;
}

void KeyUsage::insert(Bucket& bucket, uint64_t cell) const {
  const uint64_t stamp = stamp_.load(kRelaxed);
  const bool counts = mode() == Mode::kFrequency;
  std::atomic<uint64_t>* victim = bucket.data();
  uint64_t least = UINT64_MAX;
  for (std::atomic<uint64_t>& place : bucket) {
    const uint64_t old = place.load(kRelaxed);
    if (old == 0) return place.store(cell, kRelaxed);
    const uint64_t worth = (counts ? uint64_t{uses_of(old)} << 32U : 0) | ~age_of(old, stamp);
    if (worth < least) victim = &place;
    least = std::min(least, worth);
  }
  victim->store(cell, kRelaxed);
}

uint8_t KeyUsage::count(uint32_t id) const {
  return rank(id, Revision()).count;
}

// ---- the loop ----

[[gnu::noinline]] void KeyUsage::on_write(std::string_view table, uint64_t hash, bool is_new_key) {
  if (is_system_table(table)) return;
  ++writes_;
  aging_due_ += is_new_key ? kNewKeyWeight : 1;
  if (mode() != Mode::kFrequency) return;  // the entry's revision says enough
  constexpr uint64_t kGoldenRatio = 0x9e3779b9;
  use(id_of(table, hash), static_cast<uint32_t>(writes_ * kGoldenRatio));
}

KeyUsage::Rank KeyUsage::rank(uint32_t id, Revision written) const {
  Bucket* const bucket = bucket_of(id);
  const uint64_t cell = bucket == nullptr ? 0 : find_cell(*bucket, id).cell;
  if (cell == 0) return {.used_at = written.value};
  const uint64_t stamp = stamp_.load(kRelaxed);
  const uint64_t read = stamp - std::min<uint64_t>(stamp, age_of(cell, stamp));
  return {.count = mode() == Mode::kFrequency ? uses_of(cell) : uint8_t{0},
          .used_at = std::max(written.value, read)};
}

// A touch that is being queued meanwhile may be lost.
std::vector<KeyUsage::Touch> KeyUsage::take_touches() {
  std::vector<Touch> touches;
  touches.reserve(queued());
  for (size_t at = 0; at < std::min(queued(), kQueuedMax); ++at) {
    const uint64_t touch = queue_[at].load(kRelaxed);
    queue_[at].store(0, kRelaxed);
    if (touch == 0) continue;
    touches.push_back({static_cast<uint32_t>(touch >> 8U), static_cast<uint8_t>(touch)});
  }
  queued_.store(0, kRelaxed);
  return touches;
}

// Taking the higher count makes up for lost touches, and brings a new node up to date.
void KeyUsage::merge(std::span<const Touch> touches) {
  if (current_ == nullptr) return;
  constexpr size_t kAhead = 8;
  for (size_t i = 0; i < touches.size(); ++i) {
    if (i + kAhead < touches.size()) __builtin_prefetch(bucket_of(touches[i + kAhead].id));
    const auto [id, uses] = touches[i];
    Bucket& bucket = (*current_)[id & (current_->size() - 1)];
    const auto [place, old] = find_cell(bucket, id);
    const uint64_t cell = make_cell(id, std::max(uses, uses_of(old)), stamp_.load(kRelaxed));
    if (cell != old) place != nullptr ? place->store(cell, kRelaxed) : insert(bucket, cell);
  }
}

bool KeyUsage::tick(Mode wanted, size_t keys, Revision revision) {
  while (!retired_.empty() && epochs.passed() >= retired_.front().epoch) {
    free(std::move(retired_.front().buckets));
    retired_.erase(retired_.begin());
  }
  if (wanted != mode()) mode_.store(wanted, kRelaxed);
  if (wanted == Mode::kOff) {
    free(std::move(next_));
    if (current_ != nullptr) replace(nullptr);
    return false;
  }
  if (current_ == nullptr || writes_ - stamped_at_ > keys / kStampsPerTurnover) {
    stamped_at_ = writes_;
    stamp_.store(revision.value + 1, kRelaxed);  // a read is later than the writes that it sees
  }
  if (current_ == nullptr) {
    if (queue_.empty()) queue_ = std::vector<std::atomic<uint64_t>>(kQueuedMax);
    replace(allocate(keys));
  }
  resize(keys);
  return next_ != nullptr || age(keys);
}

// A touch of a bucket that has already been copied is lost.
void KeyUsage::resize(size_t keys) {
  const Buckets from = *current_;
  if (next_ == nullptr) {
    const size_t cells = from.size() * kCellsPerBucket;
    if (keys <= cells && (keys >= cells / 4 || from.size() == kUsageBucketsMin)) return;
    next_ = allocate(keys);
    copied_ = 0;
  }
  for (const size_t end = std::min(copied_ + kBucketsPerTick, from.size()); copied_ < end;
       ++copied_) {
    for (const std::atomic<uint64_t>& place : from[copied_]) {
      const uint64_t cell = place.load(kRelaxed);
      const size_t id = (cell & kIdMask) | (copied_ % kUsageBucketsMin);
      if (cell != 0) insert((*next_)[id & (next_->size() - 1)], cell);
    }
  }
  if (copied_ == from.size()) replace(std::move(next_));
}

// Halves the counts of the buckets whose turn it is, and keeps old stamps from wrapping around.
bool KeyUsage::age(size_t keys) {
  const Buckets buckets = *current_;
  const uint64_t per_bucket = std::max<uint64_t>(kHalvingWeightPerKey * keys / buckets.size(), 1);
  const uint64_t stamp = stamp_.load(kRelaxed);
  for (size_t left = kBucketsPerTick; left > 0 && aging_due_ >= per_bucket; --left) {
    aging_due_ -= per_bucket;
    for (std::atomic<uint64_t>& place : buckets[aged_++ & (buckets.size() - 1)]) {
      const uint64_t cell = place.load(kRelaxed);
      if (cell == 0) continue;
      place.store(make_cell(static_cast<uint32_t>(cell), uses_of(cell) / 2,
                            stamp - std::min(age_of(cell, stamp), kAgeMax)),
                  kRelaxed);
    }
  }
  return aging_due_ >= per_bucket;
}

// ---- memory ----

std::unique_ptr<KeyUsage::Buckets> KeyUsage::allocate(size_t keys) {
  const size_t size = std::max(std::bit_ceil(keys) / kCellsPerBucket, kUsageBucketsMin);
  void* const zeroes = blocks_.allocate_array(size * sizeof(Bucket));
  return std::make_unique<Buckets>(static_cast<Bucket*>(zeroes), size);
}

void KeyUsage::free(std::unique_ptr<Buckets> buckets) {
  if (buckets == nullptr) return;
  blocks_.release_array(buckets->data(), buckets->size_bytes());
}

// Only the current table counts towards the memory limit, so a copy in progress evicts no keys.
void KeyUsage::replace(std::unique_ptr<Buckets> buckets) {
  if (current_ != nullptr) blocks_.uncount_live(current_->size_bytes());
  if (buckets != nullptr) blocks_.count_live(buckets->size_bytes());
  published_.store(buckets.get(), std::memory_order_release);
  std::swap(current_, buckets);
  if (buckets != nullptr) retired_.push_back({std::move(buckets), epochs.advance()});
}

void KeyUsage::release() {
  mode_.store(Mode::kOff, kRelaxed);
  replace(nullptr);
  free(std::move(next_));
  for (Retired& retired : retired_) free(std::move(retired.buckets));
  retired_.clear();
}

}  // namespace ram::store
