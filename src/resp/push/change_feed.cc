#include "resp/push/change_feed.h"

#include <utility>

#include "api/detail.h"

namespace ram::resp {

Status ChangeFeed::open() {
  if (is_open()) return {};
  Result<Watch> watch = node_.watch([this](const Result<Change>& heard) {
    if (!heard.ok()) {
      const std::lock_guard lock(mutex_);
      ended_ = heard.status();
    }
    if (!has_news_.exchange(true)) wake_();
  });
  if (!watch.ok()) return watch.status();
  Detail::defer_values(*watch);
  watch_ = *std::move(watch);
  return {};
}

void ChangeFeed::close() {
  watch_.reset();  // after this, no other thread calls the listener
  ended_ = {};
  has_news_ = false;
}

Status ChangeFeed::poll() {
  if (!has_news_.exchange(false)) return {};
  Status ended;
  {
    const std::lock_guard lock(mutex_);
    ended = ended_;
  }
  if (ended.ok()) return {};
  close();
  // The thread that calls listeners was slow, which says nothing about this feed's reader.
  return ended.code() == Code::kOverloaded ? open() : ended;
}

}  // namespace ram::resp
