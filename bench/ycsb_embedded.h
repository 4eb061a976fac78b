// The YCSB binding for a node in this process. It uses only the public API, with default options,
// so every read is linearizable.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>

#include "bench/ycsb_binding.h"
#include "ram/ram.h"

namespace ram::bench {

inline void require(const Status& status) {
  if (!status.ok()) require(false, status.message());
}

template <class T>
T required(const Result<T>& result) {
  if (!result.ok()) require(result.status());
  return *result;
}

class EmbeddedBinding final : public Binding {
 public:
  explicit EmbeddedBinding(Node& node) : node_(node), table_(node.table(kTable)) {}

  void read(Record& record) override {
    require(table_.hash(record.key).read([&record](const View& hash) { copy(hash, record); }));
  }

  size_t scan(std::string_view key, std::span<Record> records) override {
    require(node_.fence());
    const Moment moment = node_.moment();
    RangeCursor rows = moment.range(kTable, KeyRange().from(key), {.limit = records.size()});
    require(rows.status());
    size_t count = 0;
    for (const RangeRow& row : rows) {
      Record& record = records[count++];
      record.key = row.key;
      copy(row.value, record);
    }
    return count;
  }

  void update(const Record& record, size_t field) override {
    const bool is_new =
        required(table_.hash(record.key).set(kFieldNames[field], record.value(field)));
    require(!is_new, "an update found no field in", record.key);
  }

  void insert(const Record& record) override {
    std::array<Field, kFieldNames.size()> fields;
    for (size_t i = 0; i < fields.size(); ++i) fields[i] = {kFieldNames[i], record.value(i)};
    require(required(table_.hash(record.key).set_all(fields)) == fields.size(),
            "an insert found the record", record.key);
  }

  void erase(std::string_view key) override {
    require(required(table_.erase(key)), "an erase found no record", key);
  }

 private:
  static void copy(const View& hash, Record& record) {
    hash.for_each([&record](const Element& field) {
      record.add_field(field.key, field.value);
      return true;
    });
  }

  Node& node_;
  Table table_;
};

}  // namespace ram::bench
