// Fuzzes scripts and the decoders that they call. Any input must end within the limits, and leave a
// clean state for the next script.
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "script/interpreter.h"

namespace {

using ram::script::Ending;
using ram::script::Interpreter;
using ram::script::Program;

// Advances each time it is read, so that runs are deterministic.
class CountingClock final : public ram::Clock {
 public:
  ram::Instant now() const override { return now_ += ram::Duration(1); }
  ram::WallMs wall() const override { return ram::WallMs(0); }

 private:
  mutable ram::Instant now_{};
};

class Echo final : public ram::script::Host {
 public:
  void call(ram::script::Words words, int, std::string& reply) override {
    reply += "*" + std::to_string(words.size()) + "\r\n";
    for (const std::string_view word : words) {
      reply += "$" + std::to_string(word.size()) + "\r\n" + std::string(word) + "\r\n";
    }
  }
  std::optional<bool> may_call(ram::script::Words) override { return true; }
  void log(ram::Severity, std::string_view) override {}
};

std::string run(const std::string& source, std::string_view argument) {
  constexpr size_t kBytesMax = size_t{4} << 20;
  constexpr ram::Duration kLooks(50);
  static const CountingClock clock;
  static Interpreter interpreter(clock, {.bytes_max = kBytesMax, .redis_version = "7.0.15"}, 1);
  static Echo echo;
  const ram::Result<Program> program = Program::read(source);
  std::string reply;
  if (!program.ok()) return reply;
  const std::string_view arguments[] = {argument};
  const Ending ending = interpreter.run({.program = *program,
                                         .keys = {},
                                         .arguments = arguments,
                                         .version = 3,
                                         .host = echo,
                                         .deadline = clock.now() + kLooks},
                                        reply);
  const bool is_over = ending != Ending::kDone && ending != Ending::kFailed;
  if (is_over != reply.empty()) std::abort();
  return reply;
}

}  // namespace

// The first byte selects how the others are used.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 6) {
    case 0:
      (void)run("return cmsgpack.pack(cmsgpack.unpack(ARGV[1]))", bytes);
      break;
    case 1:
      (void)run("return cjson.encode(cjson.decode(ARGV[1]))", bytes);
      break;
    case 2:
      (void)run("return {struct.unpack(ARGV[1], ARGV[1])}", bytes);
      break;
    case 3:
      (void)run("return {string.gsub(ARGV[1], ARGV[1]:sub(1, 9), '%1')}", bytes);
      break;
    default:
      (void)run(std::string(bytes), bytes);
  }
  if (run("local t = {} for k in pairs(_G) do t[#t + 1] = k end return {#t, #ARGV}", "") !=
      "*2\r\n:36\r\n:1\r\n") {
    std::abort();
  }
  return 0;
}
