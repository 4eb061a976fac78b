#include "resp/registry/request_slots.h"

#include "api/server_port.h"
#include "resp/registry/command_table.h"

namespace ram::resp {
namespace {

SlotRange slots_of_specs(const Command& command, Words words) {
  SlotRange slots;
  // A prefix watch covers the shard that it is sent to.
  if (command.is<ControlHandler>() && command.needs(words).keys_are_prefixes) return slots;
  for (const KeySpec& spec : command.keys) {
    const KeySpec::Positions at = spec.find(words);
    for (size_t i = at.begin; i < at.end; i += at.step) add_slots(slots, slots_of_key(words[i]));
  }
  return slots;
}

}  // namespace

SlotRange slots_of_request(const Command& command, Words words) {
  if (!command.has(kWrapsScripts)) return slots_of_specs(command, words);
  SlotRange slots = slots_of_key(words[1]);
  const Command* const inner = wrapped_command(command, words);
  if (inner != nullptr && arity_fits(*inner, words.subspan(2))) {
    add_slots(slots, slots_of_specs(*inner, words.subspan(2)));
  }
  return slots;
}

bool serves_slots(const Moment& moment, SlotRange slots) {
  const ServedSlots served = served_slots(moment);
  return covers_slots(served.is_shard() ? served.range : SlotRange(), slots);
}

}  // namespace ram::resp
