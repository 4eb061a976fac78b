#include "channels/subscriber_count.h"

#include <algorithm>

#include "base/random.h"

namespace ram::channels {
namespace {

// Of one bucket others are told so much: names that were made to meet there must not hold up what
// else nodes have to say to each other.
constexpr size_t kBucketBytesMax = size_t{32} << 10;
// A name's share of a message beside its own bytes, at most.
constexpr size_t kNameHeadBytes = 16;

const SubscriberCount::Bucket kEmpty;

uint64_t hash_of(std::string_view name) {
  uint64_t hash = name.size();
  for (const char letter : name) {
    hash = (hash ^ static_cast<unsigned char>(letter)) * uint64_t{0x100000001b3};
  }
  return mix64(hash);
}

}  // namespace

size_t SubscriberCount::bucket_of(TopicView topic) {
  const uint64_t hash = hash_of(topic.name);
  if (topic.kind == ChannelKind::kPattern) return hash % kPatternBuckets;
  return kPatternBuckets + hash % (kBuckets - kPatternBuckets);
}

SubscriberCount::Slot& SubscriberCount::slot(size_t number) {
  if (slots_.empty()) slots_.resize(kBuckets);
  return slots_[number];
}

const SubscriberCount::Bucket& SubscriberCount::bucket(size_t number) const {
  return slots_.empty() ? kEmpty : slots_[number].names;
}

uint64_t SubscriberCount::count(TopicView topic) const {
  if (slots_.empty()) return 0;
  const Bucket& names = slots_[bucket_of(topic)].names;
  const auto found = names.find(topic);
  return found == names.end() ? 0 : found->second;
}

void SubscriberCount::set(TopicView topic, uint64_t count) {
  Slot& slot = this->slot(bucket_of(topic));
  const auto found = slot.names.find(topic);
  if (found == slot.names.end()) {
    if (count == 0) return;
    slot.names.emplace(Topic{topic.kind, std::string(topic.name)}, count);
  } else if (count == 0) {
    slot.names.erase(found);
  } else {
    found->second = count;
  }
  slot.changed = ++last_;
}

void SubscriberCount::clear() {
  for (Slot& slot : slots_) {
    if (slot.names.empty()) continue;
    slot.names.clear();
    slot.changed = ++last_;
  }
}

SubscriberCount::News SubscriberCount::news(uint64_t after, size_t bytes_max) const {
  News news{.after = after, .up_to = last_, .last = last_, .buckets = {}};
  std::vector<uint32_t> changed;
  for (uint32_t number = 0; number < slots_.size() && after < last_; ++number) {
    if (slots_[number].changed > after) changed.push_back(number);
  }
  std::ranges::sort(changed, {}, [this](uint32_t number) { return slots_[number].changed; });
  size_t bytes = 0;
  for (const uint32_t number : changed) {
    if (bytes >= bytes_max) {
      news.up_to = slots_[news.buckets.back().first].changed;
      break;
    }
    Bucket& told = news.buckets.emplace_back(number, Bucket()).second;
    size_t in_bucket = 0;
    for (const auto& [topic, count] : slots_[number].names) {
      const size_t more = topic.name.size() + kNameHeadBytes;
      if (in_bucket + more > kBucketBytesMax) continue;
      in_bucket += more;
      told.emplace_hint(told.end(), topic, count);
    }
    bytes += in_bucket + kNameHeadBytes;
  }
  return news;
}

void SubscriberCount::hear(News news) {
  if (news.after > last_ || news.up_to <= last_) return;
  for (std::pair<uint32_t, Bucket>& told : news.buckets) {
    slot(told.first).names = std::move(told.second);
  }
  last_ = news.up_to;
}

}  // namespace ram::channels
