// Helpers for the methods of Table: argument checks, reads, and the conversion of commit results.
//
// `Inside` is Node::Inside, which only members of Table may name.
//
// Pure functions, except for the reads, which are thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/node_inside.h"
#include "base/clock.h"
#include "base/limits.h"
#include "ram/node.h"
#include "ram/table.h"
#include "ram/view.h"

namespace ram {

// ---- limits ----

inline Status check_size(std::string_view what, size_t bytes, size_t bytes_max) {
  if (bytes <= bytes_max) return {};
  return Status::invalid("the " + std::string(what) + " has " + std::to_string(bytes) +
                         " bytes; at most " + std::to_string(bytes_max) + " are allowed");
}

inline Status check_read(std::string_view table, std::string_view key) {
  if (Status status = check_size("table's name", table.size(), kTableNameBytesMax); !status.ok()) {
    return status;
  }
  return check_size("key", key.size(), kKeyBytesMax);
}

inline Status check_time_to_live(const WriteOptions& options) {
  if (!options.time_to_live || *options.time_to_live > Duration::zero()) return {};
  return Status::invalid("the time to live is " + std::to_string(options.time_to_live->count()) +
                         " ns; it has to be more than 0, or empty for a key without a TTL");
}

inline Status check_write(std::string_view table, std::string_view key, std::string_view value,
                          const WriteOptions& options) {
  if (Status status = check_read(table, key); !status.ok()) return status;
  if (Status status = check_time_to_live(options); !status.ok()) return status;
  return check_size("value", value.size(), kValueBytesMax);
}

// ---- reads ----

// Fails with kInvalid unless `view` is absent or of the kind `wanted`.
inline Status check_kind(const View& view, Kind wanted) {
  if (!view.exists() || view.kind() == wanted) return {};
  return Status::invalid("the key holds a " + std::string(kind_name(view.kind())) + ", not a " +
                         std::string(kind_name(wanted)));
}

// Also returns nullopt if the key holds a collection.
inline std::optional<Entry> entry_in(const Moment& moment, std::string_view table,
                                     std::string_view key) {
  const std::optional<Found> found = moment.get(table, key);
  if (!found) return std::nullopt;
  return Entry{.value = std::string(found->value), .revision = found->revision};
}

template <class T>
using Lookup = Result<T> (*)(const Moment& moment, std::string_view table, std::string_view key);

template <class T, class Inside>
Result<T> look_up(const Inside& inside, std::string_view table, std::string_view key,
                  Lookup<T> lookup) {
  return inside.with_moment([&](const Moment& moment) { return lookup(moment, table, key); });
}

// Blocks until this node may answer a read of `key`, then looks it up.
template <class T, class Inside>
Result<T> read(const Inside& inside, std::string_view table, std::string_view key,
               ReadOptions options, Lookup<T> lookup) {
  if (Status status = check_read(table, key); !status.ok()) return status;
  if (const auto passage = inside.passage(options.reads, table, key); !passage.open()) {
    if (Status status = inside.pass(passage, options); !status.ok()) return status;
  }
  return look_up(inside, table, key, lookup);
}

template <class T, class Inside>
void read(const Inside& inside, const std::string& table, std::string_view key, ReadOptions options,
          Lookup<T> lookup, Callback<Result<T>> callback) {
  if (Status status = check_read(table, key); !status.ok()) return callback(std::move(status));
  const auto passage = inside.passage(options.reads, table, key);
  if (passage.open()) return callback(look_up(inside, table, key, lookup));
  inside.pass(passage, options,
              [&inside, table, key = std::string(key), lookup,
               callback = std::move(callback)](const Status& status) {
                if (!status.ok()) return callback(status);
                callback(look_up(inside, table, key, lookup));
              });
}

// ---- writes ----

// Adds a put of `key`, with the lifetime that `options` specify.
inline void add_put(Batch& batch, std::string_view table, std::string_view key,
                    std::string_view value, const WriteOptions& options) {
  if (options.time_to_live.value_or(kForever) == kForever) {
    batch.put(table, key, value);
  } else {
    batch.put(table, key, value, *options.time_to_live);
  }
  if (options.owner != nullptr) batch.own(table, key, *options.owner);
}

inline Result<bool> was_applied(Result<BatchResult>&& done) {
  if (!done.ok()) return done.status();
  return done->outcome == Outcome::kApplied;
}

template <class T>
using CommitEnd = Result<T> (*)(Result<BatchResult>&&);

template <class T>
Callback<Result<BatchResult>> then(CommitEnd<T> end, Callback<Result<T>> callback) {
  return [end, callback = std::move(callback)](Result<BatchResult>&& done) {
    callback(end(std::move(done)));
  };
}

}  // namespace ram
