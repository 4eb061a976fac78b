#include "resp/exec/function_bootstrap.h"

#include <chrono>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/c_locale.h"
#include "base/named_thread.h"
#include "net/clock_boot.h"
#include "resp/exec/function_commands.h"
#include "resp/exec/script_commands.h"
#include "resp/protocol/words.h"
#include "script/interpreter.h"

namespace ram::resp {
namespace {
namespace function_bootstrap {

constexpr std::chrono::seconds kLoadTimeMax{10};

// While a library loads, it can do nothing but log.
class SilentHost final : public script::Host {
 public:
  void call(Words, int, std::string&) override { RAM_CHECK(false); }
  std::optional<bool> may_call(Words) override { RAM_CHECK(false); }
  void log(Severity, std::string_view) override {}
};

script::Ending run_library(const Clock& clock, std::string_view source, bool may_use_server,
                           std::vector<script::RegisteredFunction>& functions, std::string& error) {
  const CLocale locale;
  SilentHost host;
  script::Interpreter interpreter(
      clock, {.bytes_max = kScriptBytesMax, .redis_version = kRedisVersion}, /*seed=*/0);
  return interpreter.load({.program = script::Program::of_function("", script::sha1_of(source), 0),
                           .keys = {},
                           .arguments = {},
                           .version = 2,
                           .host = host,
                           .deadline = clock.now() + kLoadTimeMax,
                           .library = source,
                           .may_use_server = may_use_server},
                          functions, error);
}

// The same on a thread that has the stack for it.
script::Ending load(const Clock& clock, std::string_view source,
                    std::vector<script::RegisteredFunction>& functions, std::string& error) {
  script::Ending ending = script::Ending::kFailed;
  Result<SizedThread> thread = SizedThread::start("ram-lua-load", script::kStackBytes, [&] {
    ending = run_library(clock, source, /*may_use_server=*/true, functions, error);
  });
  if (thread.ok()) {
    thread->join();
  } else {
    Reply(error, Version::k2)
        .error("TRYAGAIN " + thread.status().message() + "; nothing was applied");
  }
  return ending;
}

}  // namespace function_bootstrap
}  // namespace

Result<std::string> name_of_library(std::string_view source) {
  return script::library_name(source);
}

bool loads_in_redis(std::string_view source) {
  const net::BootClock clock;
  std::vector<script::RegisteredFunction> functions;
  std::string error;
  script::Ending ending = script::Ending::kFailed;
  named_thread("ram-lua-load", [&] {
    ending =
        function_bootstrap::run_library(clock, source, /*may_use_server=*/false, functions, error);
  }).join();
  return ending == script::Ending::kDone;
}

bool changes_libraries(const Command& command) {
  return command.is<Scripted>() && command.has(kWrite);
}

void change_libraries(const Command& command, UpdateCall& call, Reply& reply) {
  const auto load = [&](std::string_view source,
                        std::vector<script::RegisteredFunction>& functions) {
    const script::Ending ending =
        function_bootstrap::load(*call.context.clock, source, functions, reply.output());
    if (ending != script::Ending::kDone && ending != script::Ending::kFailed) {
      reply.error("ERR the library needs too much time or memory to load: at most " +
                  std::to_string(function_bootstrap::kLoadTimeMax.count()) + " s and " +
                  std::to_string(kScriptBytesMax >> 20U) + " MiB");
    }
    return ending == script::Ending::kDone;
  };
  FunctionCall function_call{.attempt = call.attempt, .words = call.words, .load = load};
  run_function_command(std::get<Scripted>(command.handler), function_call, reply);
}

}  // namespace ram::resp
