#include "cli/common/cluster_nodes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string_view>
#include <utility>

#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {

// From HOST:PORT@BUS-PORT,HOSTNAME.
std::string cluster_node_address(std::string field) {
  field.erase(std::min(field.find('@'), field.size()));
  const size_t colon = field.rfind(':');
  if (field.find(':') == colon || field.starts_with('[')) return field;
  return "[" + field.substr(0, colon) + "]" + field.substr(colon);
}

// `word` is SLOT or FIRST-LAST. A slot that is being migrated is in brackets.
void add_node_slots(std::string_view word, ClusterNode& node) {
  node.is_resharding |= word.starts_with('[');
  const size_t dash = word.find('-');
  const uint64_t first = resp::parse_u64(word.substr(0, dash)).value_or(kSlotCount);
  const uint64_t last = dash == std::string_view::npos
                            ? first
                            : resp::parse_u64(word.substr(dash + 1)).value_or(kSlotCount);
  if (first > last || last >= kSlotCount) return;
  node.slots.push_back({static_cast<uint16_t>(first), static_cast<uint16_t>(last + 1)});
}

}  // namespace

// A line is: ID ADDRESS FLAGS MASTER PING PONG EPOCH LINK SLOTS...
std::vector<ClusterNode> parse_cluster_nodes(const std::string& text) {
  std::vector<ClusterNode> nodes;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    ClusterNode node;
    std::string flags;
    std::string word;
    fields >> node.id >> node.address >> flags >> node.master >> word >> word >> word >> word;
    node.address = cluster_node_address(node.address);
    node.is_asked = flags.find("myself") != std::string::npos;
    node.is_failing = flags.find(",fail") != std::string::npos;  // fail or fail?, after the role
    while (fields >> word) add_node_slots(word, node);
    nodes.push_back(std::move(node));
  }
  return nodes;
}

const ClusterNode* own_master(std::span<const ClusterNode> nodes) {
  auto found = std::ranges::find(nodes, true, &ClusterNode::is_asked);
  if (found != nodes.end() && found->master != "-") {
    found = std::ranges::find(nodes, found->master, &ClusterNode::id);
  }
  return found == nodes.end() ? nullptr : &*found;
}

bool is_in_minority(std::span<const ClusterNode> nodes) {
  size_t masters = 0;
  size_t failing = 0;
  for (const ClusterNode& node : nodes) {
    if (node.slots.empty()) continue;
    ++masters;
    if (node.is_failing) ++failing;
  }
  return failing > 0 && 2 * failing >= masters;
}

std::string list_slot_ranges(std::span<const SlotRange> ranges) {
  constexpr size_t kListedMax = 8;
  std::string text;
  for (const SlotRange range : ranges.first(std::min(ranges.size(), kListedMax))) {
    text.append(text.empty() ? "" : " ").append(std::to_string(range.first));
    text.append("-").append(std::to_string(range.end - 1));
  }
  if (ranges.size() > kListedMax) text += " ...";
  return text.empty() ? "none" : text;
}

}  // namespace ram::cli
