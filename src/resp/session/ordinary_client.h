// Whether any mode of a client or of its server changes how requests are handled.
//
// Pipeline::dispatch() looks at those modes only for a client that is not ordinary, and DirectReads
// serves only ordinary clients. So a new mode that is missing here has no effect on either path.
//
// Loop thread only.
#pragma once

#include "resp/session/client.h"
#include "resp/session/front.h"
#include "resp/session/redirect.h"

namespace ram::resp {

[[gnu::always_inline]] inline bool is_ordinary_client(const Client& client, Front& front) {
  return !client.in_multi() && client.tracked == nullptr && !client.only_listens() &&
         !front.monitors().are_on() && front.server().serves() &&
         !front.server().redirect()->has_begun();
}

}  // namespace ram::resp
