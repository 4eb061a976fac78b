#include "resp/exec/loop_link.h"

#include <utility>

namespace ram::resp {

// Owns itself until its answer arrives.
class LoopLink::Pending final : public AnswerSink {
 public:
  Pending(std::shared_ptr<LoopLink> link, Version version)
      : link_(std::move(link)), version_(version) {}
  Pending(const Pending&) = delete;
  Pending& operator=(const Pending&) = delete;
  ~Pending() { promise_.set_value(std::move(reply_)); }

  std::future<std::optional<std::string>> reply() { return promise_.get_future(); }

  void push(uint32_t, AnswerFunction answer) override {
    answer_ = std::move(answer);
    std::exchange(link_, nullptr)->arrive(std::unique_ptr<Pending>(this));
  }
  void write() {
    Reply to(reply_.emplace(), version_);
    answer_(to);
  }

 private:
  std::shared_ptr<LoopLink> link_;
  const Version version_;
  AnswerFunction answer_;
  std::optional<std::string> reply_;
  std::promise<std::optional<std::string>> promise_;
};

LoopLink::LoopLink(Front& front, ServerState& server, Node& node, std::function<void()> wake)
    : front_(front), server_(server), node_(node), wake_(std::move(wake)) {}

LoopLink::~LoopLink() = default;

LoopLink::Expected LoopLink::expect(Version version) {
  auto* const pending = new Pending(shared_from_this(), version);
  return {.finish = Finish(pending, 0), .reply = pending->reply()};
}

void LoopLink::wake() {
  const std::lock_guard lock(mutex_);
  if (wake_) wake_();
}

void LoopLink::arrive(std::unique_ptr<Pending> pending) {
  const std::lock_guard lock(mutex_);
  if (!wake_) return;
  arrived_.push_back(std::move(pending));
  has_arrived_ = true;
  wake_();
}

void LoopLink::write_arrived() {
  std::vector<std::unique_ptr<Pending>> arrived;
  {
    const std::lock_guard lock(mutex_);
    has_arrived_ = false;
    arrived.swap(arrived_);
  }
  for (const std::unique_ptr<Pending>& pending : arrived) pending->write();
}

void LoopLink::close() {
  const std::lock_guard lock(mutex_);
  wake_ = nullptr;
  arrived_.clear();
}

}  // namespace ram::resp
