// Plays: runs made by hand (sim/script.h), each of which must go well.
// sim/mutants/caught_by/plays.txt lists the injected bugs that make them fail.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <variant>

#include "sim/script.h"

namespace ram::sim {

// The message of the engine, if it is of that kind.
template <class Kind>
const Kind* raft_message(const node::Frame& frame) {
  const auto* raft = std::get_if<node::RaftMessage>(&frame.message);
  return raft == nullptr ? nullptr : std::get_if<Kind>(&raft->message);
}

// What a frame says to a member, or nothing.
inline const node::LeaderNews* leader_news(const node::Frame& frame) {
  if (const auto* ping = std::get_if<node::Ping>(&frame.message)) return &ping->news;
  const auto* raft = std::get_if<node::RaftMessage>(&frame.message);
  return raft == nullptr ? nullptr : std::get_if<node::LeaderNews>(&raft->news);
}

inline bool grants(const node::Frame& frame) {
  const node::LeaderNews* news = leader_news(frame);
  return news != nullptr && news->grant.has_value();
}

inline bool has_entries(const node::Frame& frame) {
  const auto* append = raft_message<consensus::AppendEntries>(frame);
  return append != nullptr && !append->entries.empty();
}

inline Script::Lost entries_from(const Place& place) {
  return [number = place.number()](size_t from, size_t, const node::Frame& frame) {
    return from == number && has_entries(frame);
  };
}

inline Script::Lost vote_requests_from(const Place& place) {
  return [number = place.number()](size_t from, size_t, const node::Frame& frame) {
    return from == number && raft_message<consensus::RequestVote>(frame) != nullptr;
  };
}

// Plays on dice that fit: a play ends early, with false, if others are elected than it is about.
using Play = bool (*)(Script& script);

inline std::string outcome(const Swarm& swarm, Play play) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    Script script(seed, swarm);
    if (play(script) || !script.failure().empty()) {
      return script.failure().empty() ? "well" : script.failure();
    }
  }
  return "never came to be";
}

inline void expect_well(Play play, const Swarm& swarm = Script::swarm()) {
  EXPECT_EQ(outcome(swarm, play), "well");
}

inline void expect_well_on_disks(Play play) {
  expect_well(play, Script::durable());
}

}  // namespace ram::sim
