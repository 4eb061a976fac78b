// The YCSB binding for a server of the Redis protocol, with one blocking connection.
//
// As in YCSB's own Redis binding, a record is a hash, and a sorted set holds the keys for scans.
// On ram, an ordered table replaces that set. This binding is cheaper than YCSB's: it pipelines
// the commands of an insert, the reads of a scan, and each WAIT, and it parses replies in place.
#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "bench/ycsb_binding.h"

namespace ram::bench {

class RedisConnection {
 public:
  explicit RedisConnection(uint16_t port) : socket_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    require(connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0,
            "cannot connect to port", std::to_string(port));
    const int on = 1;
    require(setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0, "no TCP_NODELAY");
  }
  RedisConnection(const RedisConnection&) = delete;
  ~RedisConnection() { close(socket_); }

  // Commands are sent when the next reply is needed.
  void queue(std::span<const std::string_view> words) {
    output_.append("*").append(std::to_string(words.size())).append("\r\n");
    for (const std::string_view word : words) {
      output_.append("$").append(std::to_string(word.size())).append("\r\n");
      output_.append(word).append("\r\n");
    }
  }
  void queue(std::initializer_list<std::string_view> words) { queue(std::span(words)); }

  // Reads a line that must begin with `type`, and returns its number, or 0 if it has none.
  size_t header(char type) {
    size_t end = 0;
    while ((end = unread_.find('\n')) == std::string_view::npos) receive();
    const std::string_view line = unread_.substr(0, end);
    unread_.remove_prefix(end + 1);
    require(line.starts_with(type), "unexpected reply", line);
    size_t number = 0;
    std::from_chars(line.data() + 1, line.data() + line.size(), number);
    return number;
  }
  // The view is valid until the next call.
  std::string_view bulk() {
    const size_t size = header('$');
    while (unread_.size() < size + 2) receive();
    const std::string_view bytes = unread_.substr(0, size);
    unread_.remove_prefix(size + 2);
    return bytes;
  }

 private:
  void receive() {
    if (!output_.empty()) {
      const ssize_t sent = send(socket_, output_.data(), output_.size(), MSG_NOSIGNAL);
      require(sent == static_cast<ssize_t>(output_.size()), "cannot send a request");
      output_.clear();
    }
    const size_t kept = unread_.size();
    std::copy(unread_.begin(), unread_.end(), input_.begin());
    const ssize_t received = recv(socket_, &input_[kept], input_.size() - kept, 0);
    require(received > 0, "the server closed the connection");
    unread_ = {input_.data(), kept + static_cast<size_t>(received)};
  }

  int socket_;
  std::string output_;
  std::vector<char> input_ = std::vector<char>(size_t{256} << 10U);  // holds the longest scan
  std::string_view unread_;                                          // a part of input_
};

class RedisBinding final : public Binding {
 public:
  enum class Server : uint8_t { kRam, kRedis, kRedisWithWait };

  RedisBinding(uint16_t port, Server server) : connection_(port), server_(server) {
    if (server != Server::kRam) return;
    connection_.queue({"RAM.CREATE", kTable, "ORDERED"});
    connection_.queue({"SELECT", kTable});
    connection_.header('+');
    connection_.header('+');
  }

  void read(Record& record) override {
    connection_.queue({"HGETALL", record.key});
    receive_fields(record);
  }

  size_t scan(std::string_view key, std::span<Record> records) override {
    const std::string from = std::string("[").append(key);
    const std::string limit = std::to_string(records.size());
    if (server_ == Server::kRam) {
      connection_.queue({"RAM.RANGE", from, "+", "LIMIT", limit, "KEYSONLY"});
    } else {
      connection_.queue({"ZRANGEBYLEX", kIndex, from, "+", "LIMIT", "0", limit});
    }
    const size_t count = connection_.header('*');
    require(count <= records.size(), "a scan returned too many keys from", key);
    records = records.first(count);
    for (Record& record : records) record.key = connection_.bulk();
    for (const Record& record : records) connection_.queue({"HGETALL", record.key});
    for (Record& record : records) receive_fields(record);
    return count;
  }

  void update(const Record& record, size_t field) override {
    connection_.queue({"HSET", record.key, kFieldNames[field], record.value(field)});
    finish_write(record.key, 0, /*changes_index=*/false);
  }

  void insert(const Record& record) override {
    std::vector<std::string_view> words = {"HSET", record.key};
    for (size_t field = 0; field < kFieldNames.size(); ++field) {
      words.insert(words.end(), {kFieldNames[field], record.value(field)});
    }
    connection_.queue(words);
    if (has_index()) connection_.queue({"ZADD", kIndex, "0", record.key});
    finish_write(record.key, kFieldNames.size(), has_index());
  }

  void erase(std::string_view key) override {
    connection_.queue({"DEL", key});
    if (has_index()) connection_.queue({"ZREM", kIndex, key});
    finish_write(key, 1, has_index());
  }

 private:
  static constexpr std::string_view kIndex = "index";

  bool has_index() const { return server_ != Server::kRam; }

  void receive_fields(Record& record) {
    for (size_t left = connection_.header('*') / 2; left > 0; --left) {
      const std::string name(connection_.bulk());
      record.add_field(name, connection_.bulk());
    }
  }

  void finish_write(std::string_view key, size_t expected, bool changes_index) {
    const bool waits = server_ == Server::kRedisWithWait;
    if (waits) connection_.queue({"WAIT", "2", "10000"});
    require(connection_.header(':') == expected, "wrong reply to a write of", key);
    if (changes_index) require(connection_.header(':') == 1, "wrong reply of the index for", key);
    if (waits) require(connection_.header(':') == 2, "two replicas did not acknowledge", key);
  }

  RedisConnection connection_;
  const Server server_;
};

}  // namespace ram::bench
