#include "value/cell.h"

#include "tree/draft.h"
#include "value/decimal.h"

namespace ram::value {

void Cell::change(int64_t number) {
  const Decimal decimal(number);
  touch();
  form_ = Form::kNumber;
  kind_ = Kind::kString;
  size_ = decimal.text().copy(number_, sizeof number_);
}

void Cell::append(std::string_view suffix, Work& work) {
  if (form_ != Form::kText) {
    // The few bytes of a sum that was just computed are not counted.
    if (form_ != Form::kNumber) work.spend_on_copy(size_);
    std::string& text = work.new_text();
    text.assign(value());
    text_ = &text;
    form_ = Form::kText;
  }
  // A discarded copy of this cell may have appended to the text.
  text_->resize(size_);
  text_->append(suffix);
  size_ = text_->size();
  work.spend(suffix.size());
  touch();
}

void Cell::change(Kind kind, std::string& text, size_t size, Work& work) {
  if (has_text() && text_ != &text) work.supersede(*text_);
  touch();
  form_ = Form::kText;
  kind_ = kind;
  text_ = &text;
  size_ = size;
}

void Cell::change(Kind kind, tree::Draft& draft, Work& work) {
  if (has_text()) work.supersede(*text_);
  touch();
  form_ = Form::kTree;
  kind_ = kind;
  tree_ = {&draft.version(), &draft};
  size_ = 0;
}

void Cell::take_over(const Cell& other) {
  const uint32_t touches = touches_;
  *this = other;
  touches_ = touches;
  touch();
}

}  // namespace ram::value
