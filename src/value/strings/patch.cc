#include "value/strings/patch.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string>

#include "base/codec.h"
#include "base/limits.h"
#include "value/collections/views.h"
#include "value/key_work.h"
#include "value/operation_table.h"
#include "value/strings/paged_string.h"
#include "value/zigzag.h"

namespace ram::value {
namespace {
namespace patch_family {

// Reads may address the zeros past the end of a string, but no sum with this overflows.
constexpr uint64_t kBitOffsetMax = uint64_t{1} << 40;

// Returns nullopt if the argument is malformed.
[[gnu::always_inline]] inline std::optional<BitField> read_field(std::string_view argument) {
  Reader reader(argument);
  BitField field;
  field.action = static_cast<BitField::Action>(reader.u8());
  field.overflow = static_cast<BitField::Overflow>(reader.u8());
  field.is_signed = reader.flag();
  field.width = reader.u8();
  field.at = reader.varint();
  field.operand = unzigzag(reader.varint());
  const bool is_valid = reader.ok() && reader.rest().empty() &&
                        field.action <= BitField::Action::kAdd &&
                        field.overflow <= BitField::Overflow::kFail && field.width >= 1 &&
                        field.width <= (field.is_signed ? 64U : 63U) && field.at <= kBitOffsetMax;
  return is_valid ? std::optional(field) : std::nullopt;
}

// The size of a string that contains all fields that write. Returns nullopt if a field is
// malformed.
[[gnu::flatten]] std::optional<uint64_t> size_for_fields(const Operation& operation) {
  uint64_t size = 0;
  for (ArgumentReader in(operation); in.more();) {
    const std::optional<BitField> field = read_field(in.next());
    if (!field) return std::nullopt;
    if (field->writes()) size = std::max(size, field->end_byte());
  }
  return size;
}

bool has_valid_fields(const Operation& operation) {
  const std::optional<uint64_t> size = size_for_fields(operation);
  return size && *size <= (operation.kind == kEditBits ? kValueBytesMax : 0);
}

bool has_valid_offset(const Operation& operation) {
  return operation.delta >= 0;
}

Outcome patch(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  if (const std::string_view bytes = ArgumentReader(operation).next(); !bytes.empty()) {
    const auto offset = static_cast<uint64_t>(operation.delta);
    if (offset + bytes.size() > kValueBytesMax) return Outcome::kOverflow;
    StringEditor(cell, work).overwrite(offset, bytes);
  }
  answers.number(static_cast<int64_t>(string_size(cell)));
  return Outcome::kApplied;
}

Outcome run_fields(Cell& cell, const Operation& operation, AnswerWriter& answers, Work& work) {
  if (cell.is_collection()) return Outcome::kWrongKind;
  StringEditor editor(cell, work);
  if (const uint64_t size = size_for_fields(operation).value_or(0); size > string_size(cell)) {
    editor.overwrite(size, {});
  }
  AnswerList results;
  bool has_written = false;
  for (ArgumentReader in(operation); in.more();) {
    if (!work.examine(0)) return Outcome::kTooLarge;
    const BitField field = read_field(in.next()).value_or(BitField());
    const std::string before = field.bytes_in(Views::of(cell));
    std::string bytes = before;
    const std::optional<int64_t> result = field.apply(bytes);
    result ? results.number(*result) : results.value({});
    has_written |= field.writes() && result.has_value();
    // Setting a bit to its current value is no change, so it does not trigger WATCH.
    if (bytes != before) editor.overwrite(field.first_byte(), bytes);
  }
  // As in Redis, growth alone causes no event.
  if (!has_written) work.name_event(kNoEvent);
  answers.list(results);
  return Outcome::kApplied;
}

constexpr ArgumentRules kFields{.words = 1, .parts = 1, .is_valid = has_valid_fields};

uint64_t patch_work(KeyWork& key) {
  return key.of_string_edit(size_after_patch(key.operation), key.operation.count);
}

constexpr Forecast kForecast{
    patch_work, {.resize = Resize::kExtends, .size = size_after_patch}, may_do_anything};

constexpr OperationRow kRows[] = {
    family_operation(kLevelTwo, kPatch, "patch", Effect::kGrows, kForecast, patch, "$ setrange",
                     "number: new length",
                     {.words = 1, .parts = 1, .is_repeated = false, .is_valid = has_valid_offset}),
    family_operation(kLevelTwo, kEditBits, "edit bits", Effect::kGrows, kForecast, run_fields,
                     "$ setbit", "list: each number, or a value if it failed", kFields),
    family_operation(kLevelTwo, kReadBits, "read bits", Effect::kReads, kPlainRead, run_fields,
                     kNoEvent, "list: numbers", kFields),
};

}  // namespace patch_family
}  // namespace

void add_field(ArgumentWriter& arguments, const BitField& field) {
  std::string bytes;
  Writer writer(bytes);
  writer.u8(static_cast<uint8_t>(field.action));
  writer.u8(static_cast<uint8_t>(field.overflow));
  writer.flag(field.is_signed);
  writer.u8(static_cast<uint8_t>(field.width));
  writer.varint(field.at);
  writer.varint(zigzag(field.operand));
  arguments.add(bytes);
}

uint64_t size_after_patch(const Operation& operation) {
  if (operation.kind == kEditBits) return patch_family::size_for_fields(operation).value_or(0);
  const size_t bytes = ArgumentReader(operation).next().size();
  const uint64_t end = static_cast<uint64_t>(operation.delta) + bytes;
  return bytes == 0 || end > kValueBytesMax ? 0 : end;
}

std::span<const OperationRow> patch_operations() {
  return patch_family::kRows;
}

}  // namespace ram::value
