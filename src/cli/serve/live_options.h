// The options of a running `ram serve`. CONFIG GET shows all of them, and CONFIG SET changes some.
#pragma once

#include <atomic>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "options/serve_options.h"
#include "resp/session/program_options.h"

namespace ram::cli {

class LiveOptions final : public resp::ProgramOptions {
 public:
  explicit LiveOptions(ServeOptions options) : options_(std::move(options)) {}

  std::vector<std::pair<std::string, std::string>> all(const Node& node) const override;
  std::string ignored() const override;
  // The node has found that it will not load the file of --bootstrap-from. Thread-safe.
  void on_bootstrap_file_unused() { is_bootstrap_file_unused_ = true; }
  Status change(const std::map<std::string, std::string>& values,
                resp::FrontOptions& front) override;

 private:
  ServeOptions options_;
  std::atomic<bool> is_bootstrap_file_unused_ = false;
};

}  // namespace ram::cli
