// Shared by the tests of this directory: runs scripts against a fake Host.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/clock.h"
#include "script/interpreter.h"

namespace ram::script {

// Advances each time it is read.
class TestClock final : public Clock {
 public:
  Instant now() const override { return now_ += std::chrono::microseconds(1); }
  WallMs wall() const override { return WallMs(0); }

 private:
  mutable Instant now_{};
};

class TestHost final : public Host {
 public:
  void call(Words words, int version, std::string& reply) override {
    calls.emplace_back(words.begin(), words.end());
    versions.push_back(version);
    reply += answer(words);
  }
  std::optional<bool> may_call(Words words) override {
    if (words[0] == "nosuch") return std::nullopt;
    return words[0] == "get";
  }
  void log(Severity severity, std::string_view line) override {
    lines.push_back(std::to_string(static_cast<int>(severity)) + " " + std::string(line));
  }

  std::function<std::string(Words)> answer = [](Words) { return "+OK\r\n"; };
  std::vector<std::vector<std::string>> calls;
  std::vector<int> versions;
  std::vector<std::string> lines;
};

class ScriptTest : public testing::Test {
 protected:
  explicit ScriptTest(size_t bytes_max = size_t{64} << 20)
      : interpreter_(clock_, {.bytes_max = bytes_max, .redis_version = "7.0.15"}, 1) {}

  Ending run_for(Duration time, std::string source, std::string& reply) {
    const Result<Program> program = Program::read(std::move(source));
    RAM_CHECK(program.ok());
    const std::vector<std::string_view> keys(keys_.begin(), keys_.end());
    const std::vector<std::string_view> arguments(arguments_.begin(), arguments_.end());
    return interpreter_.run({.program = *program,
                             .keys = keys,
                             .arguments = arguments,
                             .version = version_,
                             .host = host_,
                             .deadline = clock_.now() + time,
                             .stop = &stop_},
                            reply);
  }
  // Returns the reply, with spaces in place of line breaks.
  std::string run(std::string source) {
    std::string reply;
    const Ending ending = run_for(std::chrono::seconds(10), std::move(source), reply);
    if (ending != Ending::kDone && ending != Ending::kFailed) return "ended";
    std::string shown;
    for (const char c : reply) {
      if (c != '\r') shown += c == '\n' ? ' ' : c;
    }
    if (!shown.empty()) shown.pop_back();
    return shown;
  }
  // Runs "return " + `expression`. Returns the reply's line, without the script's name and
  // location.
  std::string value(const std::string& expression) {
    std::string reply = run("return " + expression);
    if (reply.starts_with('$')) reply.erase(0, reply.find(' ') + 1);
    return reply.substr(0, reply.find(" script: "));
  }

  TestClock clock_;
  TestHost host_;
  std::atomic<bool> stop_ = false;
  int version_ = 2;
  std::vector<std::string> keys_;
  std::vector<std::string> arguments_;
  Interpreter interpreter_;
};

}  // namespace ram::script
