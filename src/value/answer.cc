#include "value/answer.h"

#include <utility>

#include "base/raw_writer.h"
#include "value/zigzag.h"

namespace ram::value {

std::string Reply::encoded() const {
  if (first_value == nullptr) return answer_bytes;
  std::string bytes;
  bytes.reserve(encoded_size());
  const size_t head = 1 + varint_bytes(first_value->size());
  bytes.append(answer_bytes, 0, head).append(first_value->view()).append(answer_bytes, head);
  return bytes;
}

bool Reply::operator==(const Reply& other) const {
  return revision == other.revision && outcome == other.outcome && answers == other.answers &&
         encoded() == other.encoded();
}

void AnswerWriter::back_to(const Mark& mark) {
  if (mark.bytes < shared_bytes_) {
    reply_->first_value.reset();
    shared_bytes_ = 0;
  }
  out_.resize(mark.bytes - shared_bytes_);
  nothings_ = mark.nothings;
}

void AnswerWriter::write_nothings() {
  if (nothings_ == 0) return;
  out_.append(nothings_, '\0');
  nothings_ = 0;
}

void AnswerWriter::number(int64_t number) {
  write_nothings();
  Writer writer(out_);
  writer.u8(1);
  writer.varint(zigzag(number));
}

void AnswerWriter::value(std::string_view value) {
  write_nothings();
  Writer writer(out_);
  writer.u8(2);
  writer.bytes(value);
}

void AnswerWriter::shared_value(const SharedBytes& bytes) {
  if (reply_ == nullptr || !out_.empty() || nothings_ > 0) return value(bytes.view());
  Writer writer(out_);
  writer.u8(2);
  writer.varint(bytes.size());
  reply_->first_value = std::make_shared<const SharedBytes>(bytes);
  shared_bytes_ = bytes.size();
}

void AnswerWriter::number_and_value(int64_t number, std::string_view value) {
  write_nothings();
  Writer writer(out_);
  writer.u8(4);
  writer.varint(zigzag(number));
  writer.bytes(value);
}

void AnswerWriter::list(const AnswerList& list) {
  number_and_value(list.size_, list.bytes_);
}

void AnswerWriter::failed(Outcome outcome) {
  write_nothings();
  Writer writer(out_);
  writer.u8(3);
  writer.u8(static_cast<uint8_t>(outcome));
}

bool AnswerReader::next(Answer& answer) {
  // Field by field: copying a temporary stalls on the stores that have just made it.
  answer.value.reset();
  answer.number = 0;
  answer.outcome = Outcome::kApplied;
  if (left_ == 0 || !reader_.ok()) return false;
  --left_;
  if (reader_.rest().empty()) return true;
  switch (reader_.u8()) {
    case 0:
      break;
    case 1:
      answer.number = unzigzag(reader_.varint());
      break;
    case 2:
      if (first_value_ == nullptr) {
        answer.value = reader_.bytes();
      } else {
        reader_.varint();
        answer.value = std::exchange(first_value_, nullptr)->view();
      }
      break;
    case 3:
      answer.outcome = static_cast<Outcome>(reader_.u8());
      if (answer.outcome == Outcome::kApplied ||
          static_cast<uint8_t>(answer.outcome) >= kOutcomes) {
        reader_.fail();
      }
      break;
    case 4:
      answer.number = unzigzag(reader_.varint());
      answer.value = reader_.bytes();
      break;
    default:
      reader_.fail();
  }
  return reader_.ok();
}

}  // namespace ram::value
