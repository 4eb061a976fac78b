#include "value/strings/hyperloglog.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <span>

#include "base/codec.h"
#include "value/arguments.h"
#include "value/collections/views.h"
#include "value/key_work.h"
#include "value/operation_table.h"
#include "value/strings/byte_kernels.h"
#include "value/strings/hyperloglog_runs.h"
#include "value/strings/paged_string.h"

namespace ram::value {
namespace hll {
namespace {

constexpr std::string_view kMagic = "HYLL";
constexpr size_t kEncodingAt = 4;
constexpr size_t kCountAt = 8;
constexpr size_t kHeaderBytes = 16;
constexpr char kDense = 0;
constexpr char kSparse = 1;

constexpr unsigned kIndexBits = 14;
constexpr unsigned kRankBits = 64 - kIndexBits;
constexpr unsigned kRegisterBits = 6;
constexpr unsigned kRegisterMask = 63;
constexpr size_t kDenseBytes = kHeaderBytes + kRegisters * kRegisterBits / 8;
constexpr size_t kUpdateBytes = 3;

constexpr size_t kSparseBytesMax = 3'000;  // Redis' default hll-sparse-max-bytes
constexpr uint8_t kSparseValueMax = 32;
constexpr size_t kShortZerosMax = 64;
constexpr size_t kValueRunMax = 4;

// Austin Appleby's MurmurHash64A, with Redis' seed.
uint64_t murmur(std::string_view bytes) {
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  const auto fold = [](uint64_t word) { return word ^ word >> 47U; };
  uint64_t hash = 0xadc83b19 ^ bytes.size() * kFactor;
  Reader reader(bytes);
  while (reader.rest().size() >= 8)
    hash = (hash ^ fold(reader.u64() * kFactor) * kFactor) * kFactor;
  if (!reader.rest().empty()) {
    uint64_t tail = 0;
    std::memcpy(&tail, reader.rest().data(), reader.rest().size());
    hash = (hash ^ tail) * kFactor;
  }
  return fold(fold(hash) * kFactor);
}

bool has_header(std::string_view value) {
  if (value.size() < kHeaderBytes || !value.starts_with(kMagic)) return false;
  return value[kEncodingAt] == kSparse ||
         (value[kEncodingAt] == kDense && value.size() == kDenseBytes);
}

// Its cached count is stale.
std::string_view new_header(char encoding) {
  return {encoding == kDense ? "HYLL\0\0\0\0\0\0\0\0\0\0\0\x80" : "HYLL\1\0\0\0\0\0\0\0\0\0\0\x80",
          kHeaderBytes};
}

// Four registers share three bytes, lowest bits first.
size_t group_at(size_t index) {
  return kHeaderBytes + index / 4 * 3;
}
uint32_t group_of(std::string_view dense, size_t index) {
  uint32_t group = 0;
  std::memcpy(&group, dense.data() + group_at(index), 3);
  return group;
}
uint8_t dense_register(std::string_view dense, size_t index) {
  return static_cast<uint8_t>(group_of(dense, index) >> (index % 4 * kRegisterBits) &
                              kRegisterMask);
}
void set_dense_register(std::string& dense, size_t index, uint8_t value) {
  const size_t shift = index % 4 * kRegisterBits;
  const uint32_t group = (group_of(dense, index) & ~(kRegisterMask << shift)) | uint32_t{value}
                                                                                    << shift;
  std::memcpy(dense.data() + group_at(index), &group, 3);
}

Damage merge_sparse(Registers& registers, std::string_view runs) {
  size_t index = 0;
  for (Reader reader(runs); !reader.rest().empty();) {
    const unsigned head = reader.u8();
    const bool is_value = head >= 0x80;
    size_t length = head & (is_value ? 3U : 63U);
    if (!is_value && head >= 0x40) length = length << 8U | reader.u8();
    if (!reader.ok() || ++length > kRegisters - index) return Damage::kRuns;
    if (is_value) {
      const auto value = static_cast<uint8_t>((head >> 2U & 31U) + 1);
      for (uint8_t& each : std::span(registers).subspan(index, length))
        each = std::max(each, value);
    }
    index += length;
  }
  return index == kRegisters ? Damage::kNone : Damage::kRuns;
}

// Empty if the registers need the dense encoding.
std::string encode_sparse(const Registers& registers) {
  std::string sparse(new_header(kSparse));
  Writer writer(sparse);
  for (size_t index = 0, length = 0; index < kRegisters; index += length) {
    const uint8_t value = registers[index];
    const size_t most = std::min(value == 0 ? kRegisters : kValueRunMax, kRegisters - index);
    length = 1;
    // Most registers are zero, so those are skipped eight at a time.
    while (value == 0 && length + 8 <= most &&
           std::memcmp(&registers[index + length], "\0\0\0\0\0\0\0", 8) == 0) {
      length += 8;
    }
    while (length < most && registers[index + length] == value) ++length;
    if (value != 0) {
      writer.u8(static_cast<uint8_t>(0x80U | (value - 1U) << 2U | (length - 1)));
    } else {
      if (length > kShortZerosMax) writer.u8(static_cast<uint8_t>(0x40U | (length - 1) >> 8U));
      writer.u8(static_cast<uint8_t>(length - 1));
    }
    if (value > kSparseValueMax || sparse.size() > kSparseBytesMax) return {};
  }
  return sparse;
}

using Histogram = std::array<uint32_t, kRegisterMask + 1>;

Histogram histogram_of(const Registers& registers) {
  // Neighbours are often equal. With one histogram, each increment would wait for the last.
  std::array<Histogram, 8> parts{};
  Histogram sum{};
  constexpr size_t kBlock = 64;
  for (size_t first = 0; first < kRegisters; first += kBlock) {
    uint64_t any = 0;
#pragma GCC unroll 8
    for (size_t i = 0; i < kBlock; i += sizeof any) {
      uint64_t word = 0;
      std::memcpy(&word, &registers[first + i], sizeof word);
      any |= word;
    }
    if (any == 0) {
      sum[0] += kBlock;
      continue;
    }
#pragma GCC unroll 64
    for (size_t i = 0; i < kBlock; ++i) ++parts[i % parts.size()][registers[first + i]];
  }
  for (const Histogram& part : parts) {
    for (size_t value = 0; value < sum.size(); ++value) sum[value] += part[value];
  }
  return sum;
}

// Ertl's corrections for the registers that are zero, and for those that are saturated.
double sigma(double x) {
  double sum = x;
  double before = -1;
  double weight = 1;
  while (sum != before) {
    before = sum;
    x *= x;
    sum += x * weight;
    weight *= 2;
  }
  return sum;
}

double tau(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  double before = -1;
  double weight = 1;
  while (sum != before) {
    before = sum;
    x = std::sqrt(x);
    weight /= 2;
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

}  // namespace

Update update_for(std::string_view element) {
  const uint64_t hash = murmur(element);
  const int zeros = std::countr_zero(hash >> kIndexBits | uint64_t{1} << kRankBits);
  return {.index = static_cast<uint16_t>(hash % kRegisters),
          .value = static_cast<uint8_t>(zeros + 1)};
}

void append_update(Update update, std::string& updates) {
  Writer writer(updates);
  writer.u16(update.index);
  writer.u8(update.value);
}

Damage merge_into(Registers& registers, std::string_view value) {
  if (!has_header(value)) return Damage::kHeader;
  if (!is_dense(value)) return merge_sparse(registers, value.substr(kHeaderBytes));
  byte_kernels().raise_to_packed(registers, value.substr(kHeaderBytes));
  return Damage::kNone;
}

bool is_dense(std::string_view value) {
  return has_header(value) && value[kEncodingAt] == kDense;
}

std::optional<uint64_t> cached_count(std::string_view value) {
  if (!has_header(value)) return std::nullopt;
  const int64_t cached = Reader(value.substr(kCountAt)).i64();
  return cached < 0 ? std::nullopt : std::optional(static_cast<uint64_t>(cached));
}

uint64_t count(const Registers& registers) {
  constexpr double kAll = kRegisters;
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  const Histogram histogram = histogram_of(registers);
  if (histogram[0] == kRegisters) return 0;
  double sum = kAll * tau((kAll - histogram[kRankBits + 1]) / kAll);
  for (size_t value = kRankBits; value > 0; --value) sum = (sum + histogram[value]) / 2;
  sum += kAll * sigma(histogram[0] / kAll);
  // Only registers that a client has written directly can be this high.
  if (sum * 0x1p63 <= kAlpha * kAll * kAll) return INT64_MAX;
  return static_cast<uint64_t>(std::round(kAlpha * kAll * kAll / sum));
}

std::string encode(const Registers& registers, bool dense) {
  std::string value = dense ? std::string() : encode_sparse(registers);
  if (!value.empty()) return value;
  value = new_header(kDense);
  value.resize(kDenseBytes);
  byte_kernels().pack(registers, value.data() + kHeaderBytes);
  return value;
}

// ---- the operation ----

namespace {

template <class Each>
void for_each_update(const Operation& operation, Each each) {
  for (Reader reader(ArgumentReader(operation).next()); !reader.rest().empty();) {
    each(Update{.index = reader.u16(), .value = reader.u8()});
  }
}

bool has_valid_updates(const Operation& operation) {
  const size_t bytes = ArgumentReader(operation).next().size();
  bool is_valid = bytes % kUpdateBytes == 0;
  for_each_update(operation, [&](Update update) {
    is_valid &= update.index < kRegisters && update.value <= kRankBits + 1;
  });
  return is_valid;
}

// Most elements raise nothing in a dense value, so it is copied only when one does.
std::string* raise_dense(std::string_view value, const Operation& operation, Work& work) {
  std::string* raised = nullptr;
  for_each_update(operation, [&](Update update) {
    if (dense_register(raised != nullptr ? *raised : value, update.index) >= update.value) return;
    if (raised == nullptr) {
      raised = &work.new_text().assign(value);
      raised->replace(0, kHeaderBytes, new_header(kDense));
    }
    set_dense_register(*raised, update.index, update.value);
  });
  return raised;
}

// Edits the runs for a few updates, and sets `raised` if that changes them. Returns false if all
// registers have to be decoded instead.
bool raise_sparse(std::string_view value, const Operation& operation, Work& work,
                  std::string*& raised) {
  if (ArgumentReader(operation).next().size() > kUpdatesOfRunsMax * kUpdateBytes ||
      !has_header(value) || !are_canonical(value.substr(kHeaderBytes))) {
    return false;
  }
  std::string runs(value.substr(kHeaderBytes));
  bool fits = true;
  bool has_changed = false;
  for_each_update(operation, [&](Update update) {
    fits &= update.value <= kSparseValueMax;
    has_changed |= fits && raise_in_runs(runs, update);
  });
  if (!fits || kHeaderBytes + runs.size() > kSparseBytesMax) return false;
  if (has_changed) raised = &work.new_text().append(new_header(kSparse)).append(runs);
  return true;
}

void spend_on_change(const Cell& before, std::string_view after, Work& work) {
  // This stands for the time that it takes to decode and encode the runs.
  if (!is_dense(after)) return work.spend(after.size() / 3);
  // The text of an earlier change is recycled, so only the first copy takes memory.
  const bool is_copied = before.has_text() && before.value_bytes() == after.size();
  is_copied ? work.spend(Work::kElementBytes) : work.spend_on_copy(after.size());
}

Outcome raise_registers(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  std::string* raised = nullptr;
  std::string copy;
  const std::string_view before = whole_string(cell, copy);
  work.spend(copy.size());
  if (is_dense(before)) {
    raised = raise_dense(before, operation, work);
  } else if (!raise_sparse(before, operation, work, raised)) {
    Registers registers{};
    const Damage damage = cell.exists() ? merge_into(registers, before) : Damage::kNone;
    if (damage == Damage::kHeader) return Outcome::kNotANumber;
    if (damage == Damage::kRuns) return Outcome::kOutOfRange;
    bool has_changed = !cell.exists();
    for_each_update(operation, [&](Update update) {
      has_changed |= registers[update.index] < update.value;
      registers[update.index] = std::max(registers[update.index], update.value);
    });
    if (has_changed) raised = &work.new_text().assign(encode(registers, /*dense=*/false));
  }
  if (raised != nullptr) {
    spend_on_change(cell, *raised, work);
    cell.change(Kind::kString, *raised, work);
  }
  answers.number(raised != nullptr ? 1 : 0);
  return Outcome::kApplied;
}

// ---- forecasts ----

// A few updates edit the runs of a sparse value, and each adds at most three bytes to them.
uint64_t registers_work(KeyWork& key) {
  constexpr uint64_t kDenseWork = 32'000;
  constexpr uint64_t kSparseWork = 160'000;
  constexpr uint64_t kByteOfRuns = 20;
  if (!key.view().exists() || Views::is_tree(key.view())) return kSparseWork;
  const uint64_t updates = key.added.elements = key.operation.value.size() / kUpdateBytes;
  if (is_dense(Views::inline_bytes(key.view()))) return updates > 1 ? kDenseWork : kDenseWork / 2;
  if (updates > kUpdatesOfRunsMax) return kSparseWork;
  const uint64_t bytes = key.string_bytes() + 3 * key.unapplied.elements;
  return std::min((1 + updates) * bytes * kByteOfRuns, kSparseWork);
}

uint64_t raise_work(KeyWork& key) {
  return registers_work(key) + key.operation.value.size() * 16;
}

// ---- rows ----

constexpr OperationRow kRows[] = {
    family_operation(kLevelTwo, kRaiseRegisters, "raise registers", Effect::kGrows,
                     {raise_work, kAddsArguments, may_do_anything}, raise_registers, "$ pfadd",
                     "number: 1 if it changed, else 0",
                     {.words = 1, .parts = 1, .is_repeated = false, .is_valid = has_valid_updates}),
};

}  // namespace
}  // namespace hll

std::span<const OperationRow> hyperloglog_operations() {
  return hll::kRows;
}

}  // namespace ram::value
