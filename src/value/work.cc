// Work (cell.h).
#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "tree/draft.h"
#include "value/cell.h"
#include "value/operation_table.h"

namespace ram::value {
namespace {

// Buffers beyond this number are freed after a large transaction.
constexpr size_t kTextsKept = 4096;
constexpr size_t kTextBytesKept = 4096;

[[gnu::noinline]] void add_text(std::vector<std::unique_ptr<std::string>>& texts) {
  texts.push_back(std::make_unique<std::string>());
}

[[gnu::noinline]] void free_text(std::string& text) {
  std::string().swap(text);
}

}  // namespace

struct Work::Collections {
  struct Capture {
    size_t answer_end;
    tree::Version tree;
  };

  explicit Collections(tree::Allocator* allocator)
      : drafts(allocator != nullptr ? *allocator : heap) {}
  [[gnu::noinline]] static std::unique_ptr<Collections> make(tree::Allocator* allocator) {
    return std::make_unique<Collections>(allocator);
  }

  tree::HeapAllocator heap;
  tree::Drafts drafts;
  bool has_drafts = false;
  std::deque<tree::Version> versions;

  std::vector<std::string*> superseded;
  size_t superseded_at_save = 0;
  std::vector<std::string*> free_texts;

  std::vector<Capture> captures;
  size_t captures_at_save = 0;

  Hand hand;
  std::optional<Operation> instead;  // replaces the current operation in the log
};

Work::Work(tree::Allocator* allocator) : allocator_(allocator) {}
Work::~Work() = default;

[[gnu::always_inline]] inline Work::Collections& Work::collections() {
  if (collections_ == nullptr) [[unlikely]] {
    collections_ = Collections::make(allocator_);
  }
  is_in_use_ = true;
  return *collections_;
}

// ---- texts ----

std::string& Work::new_text() {
  std::string& text = used_text();
  text.clear();
  return text;
}

std::string& Work::used_text() {
  if (is_in_use_ && !collections_->free_texts.empty()) {
    std::string& text = *collections_->free_texts.back();
    collections_->free_texts.pop_back();
    return text;
  }
  if (texts_used_ == texts_.size()) add_text(texts_);
  return *texts_[texts_used_++];
}

void Work::reset_texts() {
  const size_t used = std::exchange(texts_used_, 0);
  if (used > kTextsKept) return texts_.clear();
  for (size_t i = 0; i < used; ++i) {
    if (texts_[i]->capacity() > kTextBytesKept) free_text(*texts_[i]);
  }
}

[[gnu::noinline]] void Work::supersede(std::string& text) {
  collections().superseded.push_back(&text);
}

void Work::recycle_texts() {
  Collections& all = *collections_;
  for (std::string* const text : all.superseded) all.free_texts.push_back(text);
  all.superseded.clear();
  all.superseded_at_save = 0;
}

void Work::keep_superseded() {
  if (!is_in_use_) return;
  collections_->superseded.clear();
  collections_->superseded_at_save = 0;
}

// ---- operations ----

bool Work::examine(uint64_t elements, size_t bytes) {
  // Capped, so that no count overflows the sum.
  bytes =
      std::max<uint64_t>(std::min<uint64_t>(elements, kTransactionBytesMax) * kElementBytes, bytes);
  spend(bytes);
  examined_bytes_ += bytes;
  return bytes_ <= kTransactionBytesMax;
}

bool Work::spend_parts(uint64_t parts) {
  parts_ += std::min<uint64_t>(parts, kTransactionParts + 1);
  return parts_ <= kTransactionParts;
}

[[gnu::flatten]] Outcome Work::run(Cell& cell, const Operation& operation, AnswerWriter& answers) {
  event_ = {};
  if (is_in_use_) {
    collections_->instead.reset();
    if ((operation.flags & kEmptiesHand) != 0) collections_->hand.clear();
  }
  const OperationRow& row = row_of(operation.kind);
  // Moves add too few to use up this margin.
  if (row.effect == Effect::kGrows && cell.is_tree() &&
      cell.tree().count() > tree::kElementsMax / 2) {
    return Outcome::kOverflow;
  }
  examined_bytes_ = 0;
  const size_t answered = answers.mark().bytes;
  const Outcome outcome = spend_parts(argument_parts(operation))
                              ? row.run(cell, operation, answers, *this)
                              : Outcome::kTooLarge;
  if (examined_bytes_ > 0) {
    bytes_ -= std::min(examined_bytes_, answers.mark().bytes - answered);
  }
  // An exceeded limit fails the whole transaction, never just one step.
  if (outcome == Outcome::kTooLarge) bytes_ = kTransactionBytesMax + 1;
  return outcome;
}

Hand& Work::hand() {
  return collections().hand;
}
bool Work::is_hand_empty() const {
  return !is_in_use_ || collections_->hand.is_empty();
}
uint64_t Work::hand_fills() const {
  return collections_ == nullptr ? 0 : collections_->hand.fills();
}

void Work::send_instead(const Operation& edit) {
  if (on_attempt()) collections().instead = edit;
}
const Operation* Work::sent_instead() const {
  return is_in_use_ && collections_->instead ? &*collections_->instead : nullptr;
}

// ---- trees ----

tree::Drafts& Work::drafts() {
  collections().has_drafts = true;
  return collections_->drafts;
}
bool Work::has_edited_trees() const {
  return is_in_use_ && collections_->has_drafts;
}

const tree::Version& Work::keep(const tree::Version& tree) {
  return collections().versions.emplace_back(tree);
}

void Work::capture(const Cell& cell, size_t answer_end) {
  if (!keeps_trees) return;
  if (allocator_ != nullptr) allocator_->expose();  // the tree may be of this record
  collections().captures.push_back(
      {answer_end, cell.draft() != nullptr ? cell.draft()->capture() : cell.tree()});
}

bool Work::any_captures() const {
  return !collections_->captures.empty();
}

std::string Work::with_captures(std::string_view answers) const {
  std::string bytes;
  Writer writer(bytes);
  size_t copied = 0;
  for (const auto& [answer_end, tree] : collections_->captures) {
    // The last byte of the answer is the length of its empty value.
    writer.raw(answers.substr(copied, answer_end - 1 - copied));
    writer.bytes({reinterpret_cast<const char*>(&tree), sizeof tree});
    copied = answer_end;
  }
  writer.raw(answers.substr(copied));
  return bytes;
}

// ---- steps ----

void Work::save_collections() {
  Collections& all = *collections_;
  all.drafts.save();
  all.superseded_at_save = all.superseded.size();
  all.captures_at_save = all.captures.size();
  all.hand.clear();
}

void Work::undo_collections() {
  Collections& all = *collections_;
  all.drafts.undo();
  all.superseded.resize(all.superseded_at_save);
  all.captures.resize(all.captures_at_save);
  all.hand.clear();
}

void Work::finish_collections() {
  Collections& all = *collections_;
  is_in_use_ = false;
  // Frees the buffers if they may have become large.
  if (all.hand.capacity() > kTextBytesKept || parts_ > kTextsKept || on_attempt()) {
    return collections_.reset();
  }
  all.drafts.clear();
  all.has_drafts = false;
  all.versions.clear();
  all.superseded.clear();
  all.superseded_at_save = 0;
  all.free_texts.clear();
  all.captures.clear();
  all.captures_at_save = 0;
  all.hand.clear();
}

}  // namespace ram::value
