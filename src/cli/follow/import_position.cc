#include "cli/follow/import_position.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <iterator>
#include <utility>

#include "resp/protocol/numbers.h"

namespace ram::cli {
namespace {
namespace position_text {

// In the order of MigrationState.
constexpr std::array<std::string_view, 3> kStates = {"following", "fencing", "done"};

// Any bytes, without the separators of a position or of a LoadTarget's mark: those become %XX.
std::string escape(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char letter : bytes) {
    const auto byte = static_cast<unsigned char>(letter);
    if (byte > ' ' && byte < 127 && letter != ',' && letter != '/' && letter != '%') {
      text += letter;
    } else {
      text += {'%', kDigits[byte / 16], kDigits[byte % 16]};
    }
  }
  return text;
}

std::string unescape(std::string_view text) {
  std::string bytes;
  for (size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<unsigned char>(text[at]);
    if (byte == '%' && at + 2 < text.size()) {
      (void)std::from_chars(text.data() + at + 1, text.data() + at + 3, byte, 16);
      at += 2;
    }
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

// Removes the text up to `separator`, and returns it.
std::string_view take(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(field.size() + 1, text.size()));
  return field;
}

std::string encode_fence(const Fence& fence) {
  return escape(fence.address) + "/" + escape(fence.run_id) + "/" +
         escape(fence.before.min_replicas) + "/" + escape(fence.before.max_lag);
}

Fence decode_fence(std::string_view text) {
  const auto next = [&text] { return unescape(take(text, '/')); };
  return {.address = next(), .run_id = next(), .before = {next(), next()}};
}

std::vector<std::string> decode_addresses(std::string_view text) {
  std::vector<std::string> addresses;
  while (!text.empty()) addresses.push_back(unescape(take(text, '/')));
  return addresses;
}

std::optional<MigrationState> decode_state(std::string_view word) {
  if (word == "final") return MigrationState::kDone;  // of version 0.4
  const auto* const found = std::ranges::find(kStates, word);
  if (found == kStates.end()) return std::nullopt;
  return static_cast<MigrationState>(found - kStates.begin());
}

}  // namespace position_text
}  // namespace

void ImportPosition::see_replicas(const std::vector<std::string>& listed) {
  constexpr size_t kUnlistedMax = 32;
  seen_replicas.insert(listed.begin(), listed.end());
  for (auto each = seen_replicas.begin();
       each != seen_replicas.end() && seen_replicas.size() > listed.size() + kUnlistedMax;) {
    each = std::ranges::count(listed, *each) > 0 ? std::next(each) : seen_replicas.erase(each);
  }
}

std::string ImportPosition::encode() const {
  std::string text;
  text.reserve(128);
  text = position_text::kStates[static_cast<size_t>(state)];
  const auto add = [&text](const std::string& field) { (text += ',') += field; };
  add(source);
  add(id);
  add(std::to_string(offset));
  add(database);
  add(std::to_string(writes));
  text += ",,";
  for (const std::string& table : tables) add(table);
  if (writes > 0) add("writes=0.5");  // the version whose way of splitting commands they count
  if (cuts_over) add("loader=cut-over");
  for (const Fence& fence : fences) add("fence=" + position_text::encode_fence(fence));
  if (replicas) {
    add("replicas=");
    for (const std::string& address : *replicas) text += position_text::escape(address) + "/";
  }
  for (const std::string& address : seen_replicas) add("seen=" + position_text::escape(address));
  for (const auto& [address, run] : former_masters) {
    add("former=" + position_text::escape(address) + "/" + position_text::escape(run));
  }
  if (!run_id.empty()) add("run=" + position_text::escape(run_id));
  return text;
}

std::optional<ImportPosition> ImportPosition::decode(std::string_view text) {
  const auto next = [&text] { return std::string(position_text::take(text, ',')); };
  ImportPosition position;
  const std::optional<MigrationState> state = position_text::decode_state(next());
  position.source = next();
  position.id = next();
  const std::optional<uint64_t> bytes = resp::parse_u64(next());
  position.database = next();
  const std::optional<uint64_t> count = resp::parse_u64(next());
  if (!state || !bytes || !count) return std::nullopt;
  position.state = *state;
  position.offset = *bytes;
  position.writes = *count;

  // Version 0.4 kept the source's settings here, and had no state between following and done.
  if (WriteSettings before{next(), next()}; !before.min_replicas.empty()) {
    position.fences.push_back({.address = position.source, .run_id = "", .before = before});
    if (*state == MigrationState::kFollowing && !position.id.empty()) {
      position.state = MigrationState::kFencing;
    }
  }
  bool can_resume = position.writes == 0;
  while (!text.empty()) {
    std::string_view value = position_text::take(text, ',');
    if (value.find('=') == std::string_view::npos) {
      position.tables.emplace(value);
      continue;
    }
    const std::string_view name = position_text::take(value, '=');
    if (name == "writes" && value == "0.5") can_resume = true;
    if (name == "loader") position.cuts_over = value == "cut-over";
    if (name == "fence") position.fences.push_back(position_text::decode_fence(value));
    if (name == "seen") position.seen_replicas.insert(position_text::unescape(value));
    if (name == "former") {
      const std::string address = position_text::unescape(position_text::take(value, '/'));
      position.former_masters[address] = position_text::unescape(value);
    }
    if (name == "run") position.run_id = position_text::unescape(value);
    if (name == "replicas") position.replicas = position_text::decode_addresses(value);
  }
  if (!can_resume) position.id.clear();
  return position;
}

}  // namespace ram::cli
