#include "resp/push/channels.h"

#include <string_view>
#include <utility>

#include "base/glob.h"
#include "resp/session/connection.h"

namespace ram::resp {
namespace {

// Counts itself for as long as anybody has it.
class Counted {
 public:
  Counted(std::string bytes, std::shared_ptr<size_t> all)
      : bytes_(std::move(bytes)), all_(std::move(all)) {
    *all_ += bytes_.size();
  }
  ~Counted() { *all_ -= bytes_.size(); }
  Counted(const Counted&) = delete;

  std::string_view view() const { return bytes_; }

 private:
  const std::string bytes_;
  const std::shared_ptr<size_t> all_;
};

}  // namespace

Channels::Channels(Node& node, std::shared_ptr<Completions> completions, Log& log)
    : node_(node),
      completions_(std::move(completions)),
      log_(log),
      master_news_(node, completions_) {}

Status Channels::listen(const Topic& topic, Crowd& crowd) {
  const auto hear = [completions = completions_,
                     number = crowd.number](const Result<Message>& message) {
    completions->push_heard(number, message);
  };
  Result<Subscription> made = node_.subscribe(topic.name, hear, topic.kind);
  if (!made.ok()) return made.status();
  crowd.at_node = *std::move(made);
  return {};
}

void Channels::count(Crowd& crowd) {
  if (crowd.at_node) crowd.at_node->count_as(crowd.clients.size());
}

Status Channels::subscribe(Connection& connection, const Topic& topic) {
  const auto [place, is_new] = crowds_.try_emplace(topic);
  Crowd& crowd = place->second;
  if (is_new) {
    crowd.number = ++last_number_;
    by_number_.emplace(crowd.number, place);
    ++topics_[static_cast<size_t>(topic.kind)];
    master_news_.want(topic);
  }
  if (!crowd.at_node) {
    Status joined = listen(topic, crowd);
    if (!joined.ok() && !MasterNews::is_known(topic)) {
      if (is_new) drop(place);
      return joined;
    }
    some_wait_ |= !joined.ok();
  }
  crowd.clients.emplace(connection.client().id, &connection);
  count(crowd);
  connection.client().topics.add(topic);
  return {};
}

void Channels::unsubscribe(Connection& connection, const Topic& topic) {
  if (connection.client().topics.remove(topic)) leave(connection, crowds_.find(topic));
}

void Channels::forget(Connection& connection) {
  for (const Topic& topic : std::exchange(connection.client().topics, {})) {
    leave(connection, crowds_.find(topic));
  }
}

void Channels::leave(Connection& connection, Crowds::iterator place) {
  Crowd& crowd = place->second;
  crowd.clients.erase(connection.client().id);
  count(crowd);
  if (crowd.clients.empty()) drop(place);
}

void Channels::drop(Crowds::iterator place) {
  master_news_.forget(place->first);
  by_number_.erase(place->second.number);
  --topics_[static_cast<size_t>(place->first.kind)];
  crowds_.erase(place);
}

// ---- what is told ----

SharedBytes Channels::encode(const Topic& topic, const Completed::Heard& heard,
                             Version version) const {
  std::string bytes;
  Reply reply(bytes, version);
  const bool is_pattern = topic.kind == ChannelKind::kPattern;
  reply.push(is_pattern ? 4 : 3);
  reply.bulk(as_said(topic.kind, "message"));
  if (is_pattern) reply.bulk(topic.name);
  reply.bulk(heard.channel);
  reply.bulk(heard.text);
  return share(std::move(bytes));
}

SharedBytes Channels::share(std::string bytes) const {
  const auto counted = std::make_shared<const Counted>(std::move(bytes), unread_bytes_);
  return SharedBytes(counted, counted->view());
}

void Channels::tell(const Topic& topic, const Crowd& crowd, const Completed::Heard& heard) {
  std::array<SharedBytes, 2> bytes;
  for (const auto& [id, connection] : crowd.clients) {
    // Its master is this node, and stays it.
    if (heard.topic == MasterNews::kNumber && !connection->client().own_way.empty()) continue;
    const Version version = connection->client().version;
    SharedBytes& mine = bytes[version == Version::k3 ? 1 : 0];
    if (mine.empty()) mine = encode(topic, heard, version);
    connection->tell(mine);
  }
}

void Channels::deliver(const Completed::Heard& heard) {
  if (heard.topic == MasterNews::kNumber) {
    const auto news = master_news_.news(heard.text);
    if (!news) return;
    for (const Topic& topic : master_news_.topics()) tell(topic, crowds_.at(topic), *news);
    return;
  }
  const auto found = by_number_.find(heard.topic);
  if (found == by_number_.end()) return;  // nobody wants it any more
  auto& [topic, crowd] = *found->second;
  if (heard.ended.ok()) return tell(topic, crowd, heard);
  why_ended_ = heard.ended.message();
  end(topic, crowd);
}

void Channels::miss() {
  why_ended_ = "more was published than this server could pass on";
  for (auto& [topic, crowd] : crowds_) end(topic, crowd);
}

void Channels::tell_here(std::string_view channel, std::string_view text) {
  const Completed::Heard heard{.topic = UINT64_MAX,  // nobody's subscription
                               .channel = std::string(channel),
                               .text = std::string(text),
                               .ended = {}};
  const auto plain = crowds_.find({ChannelKind::kPlain, heard.channel});
  if (plain != crowds_.end()) tell(plain->first, plain->second, heard);
  auto at = crowds_.lower_bound({ChannelKind::kPattern, {}});
  for (; at != crowds_.end() && at->first.kind == ChannelKind::kPattern; ++at) {
    if (glob_match(at->first.name, channel)) tell(at->first, at->second, heard);
  }
}

void Channels::end(const Topic& topic, Crowd& crowd) {
  crowd.at_node.reset();
  if (MasterNews::is_known(topic)) {
    some_wait_ = true;
    return;
  }
  for (const auto& [id, connection] : crowd.clients) {
    if (connection->closing() || connection->stopped()) continue;
    ++ended_;
    connection->stop();
  }
}

void Channels::was_slow(const std::string& client, size_t unsent) {
  ++slow_;
  last_slow_ = client + " unsent=" + std::to_string(unsent);
}

void Channels::sweep() {
  master_news_.look();
  if (std::exchange(some_wait_, false)) {
    for (auto& [topic, crowd] : crowds_) {
      if (crowd.at_node || !MasterNews::is_known(topic)) continue;
      some_wait_ |= !listen(topic, crowd).ok();
      count(crowd);
    }
  }
  if (const size_t slow = std::exchange(slow_, 0); slow > 0) {
    log_.warning("closed subscribers=" + std::to_string(slow) +
                 " that did not read what they subscribed to, the last one client=" + last_slow_);
  }
  if (const size_t ended = std::exchange(ended_, 0); ended > 0) {
    log_.warning("closed subscribers=" + std::to_string(ended) +
                 ", so that they notice what they may have missed: " + why_ended_);
  }
}

}  // namespace ram::resp
