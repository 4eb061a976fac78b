// What the commands that empty tables have in common.
//
// Any thread.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "api/server_port.h"
#include "resp/protocol/words.h"
#include "resp/registry/calls.h"

namespace ram::resp {

// Lets the node's log name the command and its client, if the write deletes any key.
inline void name_flusher(WriteCall& call, std::string_view command) {
  constexpr size_t kNameBytesMax = 128;
  const RequestContext& context = call.context;
  std::string fields = "command=" + std::string(command);
  const auto add = [&fields](std::string_view field, std::string_view value) {
    if (!value.empty()) fields.append(field).append(one_word(value.substr(0, kNameBytesMax)));
  };
  add(" client=", context.client_address);
  add(" name=", context.client_name);
  add(" user=", context.user_name);
  call.update != nullptr ? FlushedBy::add(call.update->attempt, std::move(fields))
                         : FlushedBy::add(call.batch, std::move(fields));
}

}  // namespace ram::resp
