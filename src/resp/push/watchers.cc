#include "resp/push/watchers.h"

#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "ram/node.h"
#include "resp/protocol/reply.h"
#include "resp/session/connection.h"
#include "resp/session/front.h"

namespace ram::resp {
namespace {

// What `ram.end` takes, at most, when it says that a client is slow.
constexpr size_t kLastWordBytes = 128;

// A key that is gone has no value. The same in both protocols.
std::string text_of(const Change& change) {
  std::string bytes;
  Reply reply(bytes, Version::k2);
  reply.array(change.value ? 5 : 4);
  reply.bulk(change.place.text());
  reply.bulk(cause_name(change.cause));
  reply.bulk(change.table);
  reply.bulk(change.key);
  if (change.value) reply.bulk(*change.value);
  return bytes;
}

}  // namespace

// The node tells a change to one watch after the other, on one thread: only that one is here.
class Watchers::Texts {
 public:
  std::shared_ptr<const ChangeText> of(const Change& change) {
    if (last_ == nullptr || last_->place != change.place) {
      last_ = std::make_shared<const ChangeText>(ChangeText{change.place, text_of(change)});
    }
    return last_;
  }

 private:
  std::shared_ptr<const ChangeText> last_;
};

Watchers::Watchers(Front& front, std::shared_ptr<Completions> completions, Log& log)
    : front_(front),
      completions_(std::move(completions)),
      log_(log),
      texts_(std::make_shared<Texts>()) {}

void Watchers::begin(Connection& connection, const Watched& watched,
                     const std::optional<Place>& after, Reply& reply) {
  const uint64_t number = next_++;
  const auto hear = [completions = completions_, texts = texts_,
                     number](const Result<Change>& heard) {
    if (!heard.ok()) return completions->push_heard(number, heard.status());
    completions->push_change(number, texts->of(*heard));
  };
  Place begin = front_.node().place();
  if (after) begin = *after;
  const WatchOptions options{.after = begin, .timeout = Duration::zero()};
  const Table table = front_.node().table(watched.table);
  Result<Watch> made = watched.is_prefix ? table.watch_prefix(watched.key, hear, options)
                                         : table.watch(watched.key, hear, options);
  if (!made.ok()) {
    const bool is_gone = made.status().code() == Code::kInvalid;
    return is_gone ? reply.error("GONE " + made.status().message()) : reply.error(made.status());
  }
  end(connection, watched);
  connection.client().watches.emplace(watched, number);
  all_.emplace(number, One{&connection, watched.key, *std::move(made)});
  reply.bulk(begin.text());
}

bool Watchers::end(Connection& connection, const Watched& watched) {
  const auto found = connection.client().watches.find(watched);
  if (found == connection.client().watches.end()) return false;
  all_.erase(found->second);
  connection.client().watches.erase(found);
  return true;
}

void Watchers::forget(Connection& connection) {
  for (const auto& [watched, number] : std::exchange(connection.client().watches, {})) {
    all_.erase(number);
  }
}

// "ram.change", the key that is watched, and what is told of it.
SharedBytes Watchers::message_for(const One& one, const ChangeText& change) {
  const Version version = one.connection->client().version;
  Sent& sent = sent_[version == Version::k3 ? 1 : 0];
  if (sent.place == change.place && sent.name == one.name) {
    if (auto block = sent.block.lock()) return SharedBytes(std::move(block), sent.bytes);
  }
  std::string bytes;
  Reply reply(bytes, version);
  reply.push(3);
  reply.bulk("ram.change");
  reply.bulk(one.name);
  bytes += change.bytes;
  SharedBytes message = front_.channels().share(std::move(bytes));
  sent.place = change.place;
  sent.name = one.name;
  sent.block = message.block();
  sent.bytes = message.view();
  return message;
}

void Watchers::deliver(const Completed::Heard& heard) {
  const auto found = all_.find(heard.topic);
  if (found == all_.end()) return;  // it was taken back
  Connection& connection = *found->second.connection;
  if (connection.closing() || connection.stopped()) return;
  if (!heard.ended.ok()) return stop(connection, heard.ended.message());
  const SharedBytes message = message_for(found->second, *heard.change);
  // Sooner than Connection::tell would close it without a word.
  if (connection.unread_bytes() + message.size() + kLastWordBytes >
      front_.options().subscriber_unsent_bytes_max) {
    ++front_.stats().subscribers_closed;
    return stop(connection, "the client left too much unread of what it watches");
  }
  connection.tell(message);
}

void Watchers::miss() {
  for (const auto& [number, one] : all_) {
    stop(*one.connection, "more changed than this server could pass on");
  }
}

void Watchers::stop(Connection& connection, const std::string& why) {
  if (connection.closing() || connection.stopped()) return;
  std::string bytes;
  Reply reply(bytes, connection.client().version);
  reply.push(2);
  reply.bulk("ram.end");
  reply.bulk(why);
  connection.tell(SharedBytes(std::move(bytes)));
  ++ended_;
  why_ended_ = why;
  connection.stop();
}

void Watchers::sweep() {
  if (const size_t ended = std::exchange(ended_, 0); ended > 0) {
    log_.warning("closed watchers=" + std::to_string(ended) +
                 ", so that they go on elsewhere from their last place: " + why_ended_);
  }
}

}  // namespace ram::resp
