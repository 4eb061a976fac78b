// The options that are fixed at bootstrap (machine/parameters.h): how an only member replaces them
// with --adopt-options, and what any other node says about options of its own that differ.
//
// Leases assume equal times at all members. An only member shares them with nobody, so it runs with
// the new options from its start, logs them as soon as it leads, and admits no node before that
// record is applied.
//
// One thread.
#pragma once

#include <optional>
#include <string>

#include "consensus/saved_state.h"
#include "machine/parameters.h"
#include "node/local_node.h"

namespace ram::node {

// The parameters for a node that resumes from its state machine and `saved`. `is_alone`: it resumes
// as the only member.
machine::Parameters parameters_to_resume_with(const LocalNode& node,
                                              const consensus::SavedState& saved, bool is_alone);

// The rest requires a replica.

// This node runs with options that the state machine does not have yet.
inline bool is_adopting(const LocalNode& node) {
  return !node.machine().parameters().has_options_of(node.parameters());
}

// The record that the leader has to append now, if any.
std::optional<std::string> adoption_record(const LocalNode& node);

// The cluster has adopted options since this node took its first snapshot, so it must join again.
bool has_outdated_options(const LocalNode& node);

// The text of the note `options-ignored`; empty: every given option applies.
std::string ignored_options_note(const LocalNode& node);

// Logs which of the cluster's options differ from this node's.
void log_fixed_options(const LocalNode& node);

}  // namespace ram::node
