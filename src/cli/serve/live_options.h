// The options of a running `ram serve`. CONFIG GET shows all of them, and CONFIG SET changes some.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "options/serve_options.h"
#include "resp/session/program_options.h"

namespace ram::cli {

class LiveOptions final : public resp::ProgramOptions {
 public:
  // `clients_room` is the number of clients that the limit on open files allows.
  LiveOptions(ServeOptions options, size_t clients_room)
      : options_(std::move(options)), clients_room_(clients_room) {}

  std::vector<std::pair<std::string, std::string>> all() const override;
  Status change(const std::map<std::string, std::string>& values,
                resp::FrontOptions& front) override;

 private:
  ServeOptions options_;
  const size_t clients_room_;
};

}  // namespace ram::cli
