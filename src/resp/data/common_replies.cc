#include "resp/data/common_replies.h"

namespace ram::resp {

void reply_with_part(const View& string, uint64_t offset, uint64_t count, Reply& reply) {
  std::string& out = reply.output();
  out += '$' + std::to_string(count) + "\r\n";
  out.reserve(out.size() + count + 2);
  string.append_to(out, offset, count);
  out += "\r\n";
}

}  // namespace ram::resp
