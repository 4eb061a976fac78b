#include "resp/exec/script_sources.h"

#include <optional>
#include <utility>

#include "base/ascii.h"
#include "resp/exec/function_store.h"
#include "resp/exec/script_store.h"
#include "value/tables/memory_tables.h"

namespace ram::resp {
namespace {

constexpr size_t kRememberedMax = 500;  // and as many older ones
constexpr size_t kRememberedBytesMax = size_t{16} << 20;
constexpr size_t kWantedMax = 1'000;
// Longer sources are not looked up on a thread where other clients wait.
constexpr size_t kLookedUpBytesMax = 16'384;

}  // namespace

Result<ScriptSources::Known> ScriptSources::remember(std::string_view source) {
  {
    const std::lock_guard lock(mutex_);
    if (Known known = recall(&Scripts::by_source, source)) return known;
  }
  Result<script::Program> program = script::Program::read(std::string(source));
  if (!program.ok()) return program.status();
  Known known = std::make_shared<KnownScript>(*std::move(program));
  const std::lock_guard lock(mutex_);
  keep(known);
  return known;
}

ScriptSources::Known ScriptSources::find(std::string_view sha, const Moment& moment) {
  {
    const std::lock_guard lock(mutex_);
    if (Known known = recall(&Scripts::by_name, sha)) return known;
  }
  return find_loaded(sha, moment);
}

ScriptSources::Known ScriptSources::find_loaded(std::string_view sha, const Moment& moment) {
  const std::optional<std::string_view> source = stored_script(moment, sha);
  if (!source) return nullptr;
  Result<script::Program> program = script::Program::read(std::string(*source));
  if (!program.ok()) return nullptr;  // it would not have been loaded
  Known known = std::make_shared<KnownScript>(*std::move(program));
  const std::lock_guard lock(mutex_);
  keep(known);
  return known;
}

void ScriptSources::follow(const Moment& moment) {
  const std::optional<Found> found = moment.get(value::kScriptsTable, value::kScriptsFlushedKey);
  const uint64_t revision = found ? found->revision : 0;
  const std::lock_guard lock(mutex_);
  if (revision <= flushed_) return;  // other threads may have later moments
  flushed_ = revision;
  newer_ = {};
  older_ = {};
}

bool ScriptSources::only_reads(std::string_view source) {
  if (source.size() > kLookedUpBytesMax) return false;
  const std::lock_guard lock(mutex_);
  const Known known = recall(&Scripts::by_source, source);
  return known != nullptr && known->has_run && !known->writes;
}

bool ScriptSources::named_only_reads(std::string_view sha) {
  const std::lock_guard lock(mutex_);
  const Known known = recall(&Scripts::by_name, sha);
  return known != nullptr && known->has_run && !known->writes;
}

ScriptSources::Known ScriptSources::function(std::string_view name, std::string_view sha,
                                             script::Flags flags) {
  const std::lock_guard lock(mutex_);
  if (functions_.size() > kFunctionsMax) functions_.clear();
  Known& known = functions_[to_lower(name)];
  if (known == nullptr || known->program.sha != sha) {
    known = std::make_shared<KnownScript>(script::Program::of_function(name, sha, flags));
  }
  return known;
}

bool ScriptSources::function_only_reads(std::string_view name) {
  if (name.size() > kLookedUpBytesMax) return false;
  const std::lock_guard lock(mutex_);
  const auto known = functions_.find(to_lower(name));
  return known != functions_.end() && known->second->has_run && !known->second->writes;
}

void ScriptSources::on_missing(const std::string& sha) {
  const std::lock_guard lock(mutex_);
  if (wanted_.size() >= kWantedMax) wanted_.clear();
  wanted_.insert(sha);
  has_wanted_ = true;
}

bool ScriptSources::is_wanted(const std::string& sha) {
  if (!has_wanted_) return false;
  const std::lock_guard lock(mutex_);
  return wanted_.contains(sha);
}

void ScriptSources::on_loaded(const std::string& sha) {
  const std::lock_guard lock(mutex_);
  wanted_.erase(sha);
  has_wanted_ = !wanted_.empty();
}

ScriptSources::Known ScriptSources::recall(Index Scripts::*index, std::string_view key) {
  if (const auto known = (newer_.*index).find(key); known != (newer_.*index).end()) {
    return known->second;
  }
  const auto known = (older_.*index).find(key);
  if (known == (older_.*index).end()) return nullptr;
  Known found = known->second;
  keep(found);
  return found;
}

void ScriptSources::keep(const Known& known) {
  const size_t bytes = known->program.source.size();
  if (newer_.by_name.size() >= kRememberedMax || newer_.bytes + bytes > kRememberedBytesMax) {
    older_ = std::exchange(newer_, {});
  }
  if (newer_.by_name.emplace(known->program.sha, known).second) newer_.bytes += bytes;
  newer_.by_source.emplace(known->program.source, known);
}

}  // namespace ram::resp
