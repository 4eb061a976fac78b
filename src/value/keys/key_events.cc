#include "value/keys/key_events.h"

#include "value/collections/field_ttl.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {

// In the order in which Redis shows them: those that A stands for, and the others.
constexpr std::string_view kLetters = "g$lshzxetdnKEm";
constexpr std::string_view kOfAll = kLetters.substr(0, 10);
constexpr std::string_view kNotOfAll = kLetters.substr(kLetters.find('K'));

constexpr uint32_t bits_of(std::string_view letters) {
  uint32_t bits = 0;
  for (const char letter : letters) bits |= 1U << kLetters.find(letter);
  return bits;
}

// Only tables that are Redis databases have keyspace events.
bool is_database(std::string_view table) {
  if (table.size() == 1) return table[0] >= '0' && table[0] <= '9';
  return table.size() == 2 && table[0] == '1' && table[1] >= '0' && table[1] <= '5';
}

std::string_view event_of(const KeyEffect& deed) {
  const Operation& done = deed.operation;
  if (!deed.called.empty()) return deed.called;
  if (done.kind == OperationKind::kSetEnd && !deed.is_there) return "g del";
  if (done.kind == OperationKind::kRemove && done.why == Gone::kExpired) return "x expired";
  if (done.kind == OperationKind::kRemove && done.why == Gone::kEvicted) return "e evicted";
  return row_of(done.kind).event;
}

}  // namespace

std::optional<KeyEvents> KeyEvents::read(std::string_view letters) {
  KeyEvents events;
  for (const char letter : letters) {
    if (letter == 'A') {
      events.letters_ |= bits_of(kOfAll);
    } else if (kLetters.find(letter) != std::string_view::npos) {
      events.letters_ |= bits_of({&letter, 1});
    } else {
      return std::nullopt;
    }
  }
  return events;
}

bool KeyEvents::has(char letter) const {
  const size_t place = kLetters.find(letter);
  return place != std::string_view::npos && (letters_ >> place & 1U) != 0;
}

std::string KeyEvents::letters() const {
  std::string letters;
  for (const char letter : kLetters) {
    if (has(letter)) letters.push_back(letter);
  }
  return letters;
}

std::string KeyEvents::text() const {
  if ((letters_ & bits_of(kOfAll)) != bits_of(kOfAll)) return letters();
  std::string text = "A";
  for (const char letter : kNotOfAll) {
    if (has(letter)) text.push_back(letter);
  }
  return text;
}

void KeyEvents::tell(const KeyEffect& deed, Publish publish) const {
  const Operation& done = deed.operation;
  if (!is_database(done.table)) return;
  const auto say_it = [&](std::string_view event) { say(event, done.table, done.key, publish); };
  // HSETEX with a deadline causes two events. If the deadline is past, the key may be created and
  // erased at once.
  const bool sets_fields = done.kind == kHashSetUntil &&
                           (deed.called == kFieldTtlEvent || deed.called == kPastFieldTtlEvent);
  if (!deed.was_there && (deed.is_there || sets_fields)) say_it("n new");
  if (sets_fields) say_it("h hset");
  say_it(event_of(deed));
  const bool edits_elements = static_cast<size_t>(done.kind) > kLongHead;
  if (edits_elements && (deed.was_there || sets_fields) && !deed.is_there) say_it("g del");
  if (done.kind != OperationKind::kPutUntil || !deed.called.empty()) return;
  say_it("g expire");
  if (!deed.is_there) say_it("x expired");
}

void KeyEvents::tell_miss(std::string_view table, std::string_view key, Publish publish) const {
  if (is_database(table)) say("m keymiss", table, key, publish);
}

void KeyEvents::say(std::string_view event, std::string_view table, std::string_view key,
                    Publish publish) const {
  constexpr size_t kBeforeName = 2;
  if (event.size() <= kBeforeName || !has(event.front())) return;
  const std::string_view name = event.substr(kBeforeName);
  const auto on = [&](std::string_view kind, std::string_view about, std::string_view text) {
    std::string channel = "__";
    channel.append(kind).append("@").append(table).append("__:").append(about);
    publish(channel, text);
  };
  if (has('K')) on("keyspace", key, name);
  if (has('E')) on("keyevent", name, key);
}

}  // namespace ram::value
