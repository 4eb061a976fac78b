#include "value/strings/paged_string.h"

#include <algorithm>
#include <array>

#include "base/limits.h"
#include "tree/draft.h"
#include "value/cell.h"
#include "value/collections/views.h"

namespace ram::value {

uint64_t string_size(const Cell& cell) {
  return cell.is_tree() ? cell.tree().bytes() : cell.value_bytes();
}

std::string_view whole_string(const Cell& cell, std::string& copy) {
  if (!cell.is_tree()) return cell.value();
  copy.clear();
  Views::of(cell).append_to(copy);
  return copy;
}

void StringEditor::overwrite(uint64_t offset, std::string_view bytes) {
  work_.spend(Work::kElementBytes);
  if (std::max<uint64_t>(string_size(cell_), offset + bytes.size()) <= kContiguousBytesMax) {
    overwrite_contiguous(offset, bytes);
  } else {
    overwrite_pages(offset, bytes);
  }
}

void StringEditor::overwrite_contiguous(uint64_t offset, std::string_view bytes) {
  // Saved copies of the cell keep the old bytes. Those of an earlier operation are recycled, so
  // only the first copy takes memory.
  const size_t paid = cell_.has_text() ? cell_.value_bytes() : 0;
  if (text_ == nullptr) text_ = &work_.new_text().assign(cell_.value());
  text_->resize(std::max<size_t>(text_->size(), offset + bytes.size()));
  text_->replace(offset, bytes.size(), bytes);
  work_.spend_on_copy(text_->size() - paid);
  cell_.change(Kind::kString, *text_, work_);
}

tree::Draft& StringEditor::draft() {
  if (cell_.is_tree()) {
    return cell_.draft() != nullptr ? *cell_.draft() : work_.drafts().open(cell_.tree());
  }
  tree::Draft& draft = work_.drafts().create(tree::Order::kPosition);
  const std::string_view all = cell_.value();
  for (size_t at = 0; at < all.size(); at += kPageBytes) {
    draft.insert(at / kPageBytes, all.substr(at, kPageBytes));
  }
  return draft;
}

void StringEditor::overwrite_pages(uint64_t offset, std::string_view bytes) {
  const uint64_t old_size = string_size(cell_);
  const uint64_t first = std::min(offset, old_size);
  const uint64_t end = offset + bytes.size();
  const uint64_t size = std::max(old_size, end);
  work_.spend(cell_.is_tree() ? end - first : size);
  tree::Draft& draft = this->draft();
  for (uint64_t number = first / kPageBytes; number * kPageBytes < end; ++number) {
    const uint64_t start = number * kPageBytes;
    const uint64_t stop = std::min<uint64_t>(start + kPageBytes, end);
    const uint64_t from = std::clamp(offset, start, stop);
    const std::string_view part = from < stop ? bytes.substr(from - offset, stop - from) : "";
    if (number < draft.version().count()) {
      draft.overwrite(number, from - start, part);
    } else {
      std::array<char, kPageBytes> page;
      part.copy(std::fill_n(page.data(), from - start, '\0'), part.size());
      draft.insert(number, {page.data(), stop - start});
    }
  }
  // Reads on an attempt tell the versions of a string apart by their digests.
  if (work_.on_attempt()) draft.update_digest();
  cell_.change(Kind::kString, draft, work_);
}

bool is_valid_paged_string(const tree::Version& pages) {
  if (pages.bytes() <= kContiguousBytesMax || pages.bytes() > kValueBytesMax) return false;
  for (tree::Cursor cursor = pages.cursor_at(0); cursor.valid(); cursor.next()) {
    const tree::Element page = cursor.element();
    const uint64_t left = pages.bytes() - cursor.position() * kPageBytes;
    if (page.flag || left == 0 || page.value.size() != std::min<uint64_t>(left, kPageBytes)) {
      return false;
    }
  }
  return true;
}

}  // namespace ram::value
