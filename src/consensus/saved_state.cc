#include "consensus/saved_state.h"

#include <optional>
#include <utility>

#include "base/check.h"
#include "consensus/configuration_codec.h"

namespace ram::consensus {

void SavedState::advance_to(LogIndex applied) {
  while (token.index < applied) {
    const LogEntry& entry = log.at(++token.index);
    token.term = entry.term;
    if (entry.kind != EntryKind::kChange) continue;
    std::optional<Configuration> configuration = decode_configuration(entry.payload.view());
    RAM_CHECK(configuration);
    token.configuration = std::move(*configuration);
    token.configuration_index = token.index;
  }
}

}  // namespace ram::consensus
