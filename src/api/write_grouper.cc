#include "api/write_grouper.h"

#include <string>

#include "api/batch_access.h"
#include "api/server_port.h"
#include "base/raw_writer.h"
#include "value/answer.h"
#include "value/transaction_sections.h"

namespace ram {

class WriteGrouper::Group final : public node::WriteGroup {
 public:
  explicit Group(CommitSink& sink) : sink_(sink) {}

  void on_reply(uint32_t index, const value::Reply& reply) override {
    const size_t bytes = reply.answer_bytes.size();
    if (reply.outcome != value::Outcome::kApplied || !expected.empty() || reply.first_value ||
        bytes > ShortReply::kSizeMax || reply.answers > ShortReply::kSizeMax) [[unlikely]] {
      return push_decoded(index, reply);
    }
    if (replies_.empty()) replies_.reserve(count - index);
    ShortReply& mine = replies_.emplace_back();
    mine.revision = reply.revision.value;
    mine.tag = tags[index];
    mine.answers = static_cast<uint16_t>(reply.answers);
    mine.bytes = static_cast<uint16_t>(bytes);
    if (bytes > 0) answer_bytes_ += reply.answer_bytes;
  }
  void on_failure(uint32_t index, const Status& why) override { push(index, why); }
  void flush() override {
    if (replies_.empty()) return;
    sink_.push(replies_, answer_bytes_);
    replies_.clear();
    answer_bytes_.clear();
  }

  std::vector<uint32_t> tags;
  BatchAccess::Expected expected;  // not empty only in a group of one

 private:
  // Decoded here, so that long answers are copied at most once.
  [[gnu::noinline]] void push_decoded(uint32_t index, const value::Reply& reply) {
    const bool is_long = reply.first_value && reply.first_value->size() >= kSharedStringBytesMin;
    auto* const sharing =
        is_long && has_own_answers(reply) ? dynamic_cast<SharedAnswerSink*>(&sink_) : nullptr;
    if (sharing == nullptr) return push(index, BatchAccess::result_of(reply, expected));
    value::Reply rest = reply;
    rest.first_value = std::make_shared<const SharedBytes>();
    flush();
    sharing->push_shared(tags[index], *BatchAccess::result_of(rest, expected), *reply.first_value);
  }
  // False: all answers belong to the batch's steps.
  bool has_own_answers(const value::Reply& reply) const {
    uint32_t in_steps = 0;
    for (const auto& step : expected.steps) in_steps += step.conditions + step.edits;
    return reply.answers > in_steps;
  }
  void push(uint32_t index, Result<BatchResult> result) {
    flush();  // the sink gets the results in the order of their revisions
    sink_.push(tags[index], std::move(result));
  }

  CommitSink& sink_;
  std::vector<ShortReply> replies_;
  std::string answer_bytes_;
};

WriteGrouper::WriteGrouper(const channels::Subscriptions& subscriptions, CommitSink& sink)
    : subscriptions_(subscriptions), sink_(sink) {}

WriteGrouper::~WriteGrouper() = default;

[[gnu::flatten]] void WriteGrouper::add(Batch& batch, uint32_t tag) {
  if (!BatchAccess::is_valid(batch)) return refuse(batch, tag, BatchAccess::why_invalid(batch));
  const value::TransactionSections sections = BatchAccess::sections_of(batch);
  const size_t size = sections.size();
  const bool is_alone = size > kCopiedBytesMax || BatchAccess::has_expectations(batch) ||
                        BatchAccess::flushed_by(batch) != nullptr;
  const bool joins = open_ != nullptr && !is_alone &&
                     used_ + kVarintBytesMax + size <= buffer_.size() &&
                     open_->allow_oom == BatchAccess::allows_oom(batch) &&
                     open_->writers == BatchAccess::writers_of(batch);
  if (!joins) open_group(batch);
  tags_.push_back(tag);
  if (size > kCopiedBytesMax) {
    open_->set_only(BatchAccess::take_valid(batch));
  } else {
    RawWriter out(buffer_.data() + used_);
    out.varint(size);
    sections.write(out);
    used_ = static_cast<size_t>(out.end() - buffer_.data());
  }
  if (is_alone) close_group();
  BatchAccess::clear(batch, 2 * kCopiedBytesMax);
}

[[gnu::noinline]] void WriteGrouper::refuse(Batch& batch, uint32_t tag, Status why) {
  refused_.emplace_back(tag, std::move(why));
  BatchAccess::clear(batch, 2 * kCopiedBytesMax);
}

WriteGrouper::Groups& WriteGrouper::finish() {
  for (auto& [tag, why] : refused_) sink_.push(tag, std::move(why));
  refused_.clear();
  close_group();
  return groups_;
}

[[gnu::noinline]] void WriteGrouper::open_group(Batch& batch) {
  close_group();
  open_ = std::make_shared<Group>(sink_);
  open_->allow_oom = BatchAccess::allows_oom(batch);
  open_->writers = BatchAccess::writers_of(batch);
  open_->flushed_by = BatchAccess::flushed_by(batch);
  if (BatchAccess::has_expectations(batch)) {
    open_->expected = BatchAccess::expected_of(batch, subscriptions_);
  }
}

[[gnu::noinline]] void WriteGrouper::close_group() {
  if (open_ == nullptr) return;
  if (used_ > HeadroomBuffer::kRoom) {
    open_->transactions = HeadroomBuffer(std::string(buffer_.data(), used_), HeadroomBuffer::kRoom);
    used_ = HeadroomBuffer::kRoom;
  }
  open_->count = static_cast<uint32_t>(tags_.size());
  open_->tags = tags_;
  tags_.clear();
  groups_.push_back(std::move(open_));
}

}  // namespace ram
