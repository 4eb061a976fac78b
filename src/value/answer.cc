#include "value/answer.h"

#include "value/zigzag.h"

namespace ram::value {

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
      answer.value = reader_.bytes();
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
