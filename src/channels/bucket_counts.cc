#include "channels/bucket_counts.h"

#include <algorithm>

#include "base/random.h"

namespace ram::channels {
namespace {

constexpr size_t kPatternBuckets = 16;  // the first ones
// A bucket is cut off at this size, so that it does not delay other messages.
constexpr size_t kBucketBytesMax = size_t{32} << 10;
// The most bytes that a name adds to a message besides its own.
constexpr size_t kNameHeadBytes = 16;

size_t bucket_of(TopicView topic) {
  uint64_t hash = topic.name.size();
  for (const char letter : topic.name) {
    hash = (hash ^ static_cast<unsigned char>(letter)) * uint64_t{0x100000001b3};
  }
  hash = mix64(hash);
  if (topic.kind == ChannelKind::kPattern) return hash % kPatternBuckets;
  return kPatternBuckets + hash % (BucketCounts::kBuckets - kPatternBuckets);
}

}  // namespace

void BucketCounts::add(TopicView topic, uint64_t more) {
  Bucket& bucket = buckets_[bucket_of(topic)];
  add_to(bucket.counts, topic, more);
  bucket.changed = ++last_;
}

BucketCounts::News BucketCounts::news(uint64_t after, size_t bytes_max) const {
  News news{.after = after, .up_to = last_, .last = last_, .buckets = {}};
  std::vector<uint32_t> changed;
  for (uint32_t number = 0; number < kBuckets && after < last_; ++number) {
    if (buckets_[number].changed > after) changed.push_back(number);
  }
  std::ranges::sort(changed, {}, [this](uint32_t number) { return buckets_[number].changed; });
  size_t bytes = 0;
  for (const uint32_t number : changed) {
    if (bytes >= bytes_max) {
      news.up_to = buckets_[news.buckets.back().first].changed;
      break;
    }
    Counts& sent = news.buckets.emplace_back(number, Counts()).second;
    size_t in_bucket = 0;
    for (const auto& [topic, count] : buckets_[number].counts) {
      const size_t more = topic.name.size() + kNameHeadBytes;
      if (in_bucket + more > kBucketBytesMax) continue;
      in_bucket += more;
      sent.emplace_hint(sent.end(), topic, count);
    }
    bytes += in_bucket + kNameHeadBytes;
  }
  return news;
}

void BucketCounts::apply(const News& news, FunctionRef<void(TopicView, uint64_t)> set) {
  if (news.after > last_ || news.up_to <= last_) return;
  for (const auto& [number, counts] : news.buckets) {
    const Counts before = std::exchange(buckets_[number].counts, counts);
    for (const auto& [topic, count] : before) {
      if (!counts.contains(topic)) set(view_of(topic), 0);
    }
    for (const auto& [topic, count] : counts) {
      if (count != count_in(before, view_of(topic))) set(view_of(topic), count);
    }
  }
  last_ = news.up_to;
}

}  // namespace ram::channels
