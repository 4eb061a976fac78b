// A CommandSink for tests, which keeps what it gets as lines of text.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "resp/rdb/key_commands.h"

namespace ram::resp::rdb {

class RecordedCommands final : public CommandSink {
 public:
  void command(std::span<const std::string_view> words) override {
    for (const std::string_view word : words) text_.append(word).push_back(' ');
    text_.back() = '\n';
  }
  void left_out(std::string_view what) override {
    text_.append("left out: ").append(what).push_back('\n');
  }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

}  // namespace ram::resp::rdb
