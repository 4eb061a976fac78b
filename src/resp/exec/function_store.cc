#include "resp/exec/function_store.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <set>

#include "base/ascii.h"
#include "base/codec.h"
#include "base/limits.h"
#include "value/tables/function_tables.h"

namespace ram::resp {
namespace {
namespace function_store {

// The value of a row in kFunctionsTable.
struct Row {
  std::string_view library;
  std::string_view sha;
  std::string_view name;
  script::Flags flags = 0;
  bool has_description = false;
  std::string_view description = {};

  static Row read(std::string_view encoded) {
    Reader reader(encoded);
    return {.library = reader.bytes(),
            .sha = reader.bytes(),
            .name = reader.bytes(),
            .flags = reader.u8(),
            .has_description = reader.flag(),
            .description = reader.rest()};
  }
  std::string encoded() const {
    std::string bytes;
    Writer writer(bytes);
    for (const std::string_view field : {library, sha, name}) writer.bytes(field);
    writer.u8(flags);
    writer.flag(has_description);
    writer.raw(description);
    return bytes;
  }
};

void for_each_row(const Moment& moment, std::string_view table,
                  const std::function<void(std::string_view, Found)>& each) {
  uint64_t cursor = 0;
  do {
    cursor = moment.scan(table, cursor, kFunctionsMax, each);
  } while (cursor != 0);
}

}  // namespace function_store
}  // namespace

FunctionLibraries stored_libraries(const Moment& moment) {
  FunctionLibraries libraries;
  function_store::for_each_row(
      moment, value::kLibrariesTable,
      [&](std::string_view name, Found row) { libraries[std::string(name)].source = row.value; });
  // A scan may repeat a row, and its order differs between nodes.
  std::map<std::string, std::string_view> rows;
  function_store::for_each_row(
      moment, value::kFunctionsTable,
      [&](std::string_view name, Found row) { rows.emplace(name, row.value); });
  for (const auto& [_, encoded] : rows) {
    const auto row = function_store::Row::read(encoded);
    libraries[std::string(row.library)].functions.push_back(
        {.name = std::string(row.name),
         .description =
             row.has_description ? std::optional(std::string(row.description)) : std::nullopt,
         .flags = row.flags});
  }
  return libraries;
}

std::optional<StoredFunction> stored_function(const Moment& moment, std::string_view name) {
  if (name.size() > kKeyBytesMax) return std::nullopt;
  const std::optional<Found> found = moment.get(value::kFunctionsTable, to_lower(name));
  if (!found) return std::nullopt;
  const auto row = function_store::Row::read(found->value);
  const std::optional<Found> source = moment.get(value::kLibrariesTable, row.library);
  if (!source) return std::nullopt;
  return StoredFunction{
      .name = row.name, .flags = row.flags, .sha = row.sha, .source = source->value};
}

Status check_libraries(const FunctionLibraries& libraries) {
  std::set<std::string> names;
  size_t bytes = 0;
  size_t longest_name = 0;
  for (const auto& [name, library] : libraries) {
    bytes += library.source.size();
    longest_name = std::max(longest_name, name.size());
    for (const script::RegisteredFunction& function : library.functions) {
      if (!names.insert(to_lower(function.name)).second) {
        return Status::invalid("Function " + function.name + " already exists");
      }
      bytes += name.size() + function.name.size() +
               (function.description ? function.description->size() : 0);
      longest_name = std::max(longest_name, function.name.size());
    }
  }
  if (longest_name > kKeyBytesMax) {
    return Status::invalid("the name of a library or function is at most " +
                           std::to_string(kKeyBytesMax) + " bytes");
  }
  if (libraries.size() > kLibrariesMax || names.size() > kFunctionsMax ||
      bytes > kLibrariesBytesMax) {
    return Status::invalid("at most " + std::to_string(kLibrariesMax) + " libraries with " +
                           std::to_string(kFunctionsMax) + " functions and " +
                           std::to_string(kLibrariesBytesMax >> 20U) +
                           " MiB can be loaded; FUNCTION DELETE makes room");
  }
  return {};
}

void store_library(Attempt& attempt, std::string_view name, const FunctionLibrary& library) {
  const std::string sha = script::sha1_of(library.source);
  attempt.put(value::kLibrariesTable, name, library.source);
  for (const script::RegisteredFunction& function : library.functions) {
    const function_store::Row row{.library = name,
                                  .sha = sha,
                                  .name = function.name,
                                  .flags = function.flags,
                                  .has_description = function.description.has_value(),
                                  .description = function.description
                                                     ? std::string_view(*function.description)
                                                     : std::string_view()};
    attempt.put(value::kFunctionsTable, to_lower(function.name), row.encoded());
  }
}

void erase_library(Attempt& attempt, std::string_view name, const FunctionLibrary& library) {
  attempt.erase(value::kLibrariesTable, name);
  for (const script::RegisteredFunction& function : library.functions) {
    attempt.erase(value::kFunctionsTable, to_lower(function.name));
  }
}

}  // namespace ram::resp
