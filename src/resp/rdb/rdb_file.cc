#include "resp/rdb/rdb_file.h"

#include <array>
#include <charconv>
#include <string>
#include <utility>

#include "base/reason.h"
#include "resp/protocol/numbers.h"
#include "resp/rdb/rdb_value.h"

namespace ram::resp::rdb {
namespace {

constexpr size_t kMagicBytes = 9;  // REDIS0011, VALKEY080
constexpr uint64_t kFirstVersionWithChecksum = 5;
// Later versions are read as long as they have only known types.
constexpr uint64_t kLastRedisVersion = 15;
constexpr uint64_t kLastValkeyVersion = 80;

class DiscardedCommands final : public CommandSink {
 public:
  void command(std::span<const std::string_view> /*words*/) override {}
  void left_out(std::string_view /*what*/) override {}
};

class FileReader {
 public:
  FileReader(Input& input, CommandSink& sink) : input_(input), sink_(sink), commands_(sink) {}

  Result<FileInfo> read() {
    read_magic();
    for (uint8_t code = input_.byte(); code != kEndOfFile && input_.ok(); code = input_.byte()) {
      read_item(code);
    }
    if (version_ >= kFirstVersionWithChecksum) {
      const uint64_t computed = input_.checksum();
      const uint64_t stored = little_endian(input_.bytes(kChecksumBytes));
      // A server with `rdbchecksum no` writes 0.
      if (stored != 0 && stored != computed) {
        input_.fail(Status::invalid("it is damaged: the RDB checksum does not match the data"));
      }
    }
    if (has_failed_in_key_) {
      return reworded(input_.status(),
                      input_.status().message() + ", in the key '" + key_.substr(0, 64) + "'");
    }
    if (!input_.ok()) return input_.status();
    info_.bytes = input_.position();
    return info_;
  }

 private:
  void read_magic() {
    const std::string_view magic = input_.bytes(kMagicBytes);
    vendor_ = magic.starts_with("VALKEY") ? Vendor::kValkey : Vendor::kRedis;
    const char* const digits = magic.data() + (vendor_ == Vendor::kValkey ? 6 : 5);
    const char* const end = magic.data() + magic.size();
    if (!is_rdb(magic) || std::from_chars(digits, end, version_).ptr != end || version_ == 0) {
      input_.damaged("the RDB header has no version");
    }
  }

  void read_item(uint8_t code) {
    switch (code) {
      case kSelectDb:
        return select(input_.length());
      case kDeadlineMs:
        deadline_ = signed_little_endian(input_.bytes(8));
        return;
      case kDeadlineSeconds:
        deadline_ = signed_little_endian(input_.bytes(4)) * 1'000;
        return;
      case kResizeDb:
        return input_.skip_lengths(2);
      case kSlotInfo:
        return input_.skip_lengths(3);
      case kIdleTime:
        return input_.skip_lengths(1);
      case kEnterpriseIdleTime:
      case kEnterpriseSlot:
        return vendor_ == Vendor::kValkey ? refuse_type(code) : input_.skip_lengths(1);
      case kFrequency:
        (void)input_.byte();
        return;
      case kAux:
        return read_aux();
      case kFunction:
        return read_function();
      case kModuleAux:
        return skip_module_aux();
      case kHashTemplate:
        return vendor_ == Vendor::kValkey ? refuse_type(code) : templates_.read_template(input_);
      case kKeyMetadataOrSlotImport:
        return vendor_ == Vendor::kValkey ? skip_slot_import() : skip_key_metadata();
      default:
        return read_key(code);
    }
  }

  void select(uint64_t number) {
    const std::string table = std::to_string(number);
    if (input_.ok()) sink_.command(std::array<std::string_view, 2>{"SELECT", table});
  }

  void read_aux() {
    constexpr size_t kAuxBytesMax = 64;
    std::string name;
    std::string value;
    (void)input_.string(name, kAuxBytesMax);
    (void)input_.string(value, kAuxBytesMax);
    if (name == "ctime") info_.created_seconds = parse_i64(value).value_or(0);
  }

  void read_function() {
    std::string source;
    if (input_.string(source, kValueBytesMax)) {
      sink_.command(std::array<std::string_view, 4>{"FUNCTION", "LOAD", "REPLACE", source});
    } else {
      left_out(kTooLarge);
    }
  }

  void read_key(uint8_t type) {
    if (!is_known_type(type, vendor_)) return refuse_type(type);
    const KeyCommands::Deadline deadline = std::exchange(deadline_, std::nullopt);
    const bool has_name = input_.string(key_, kValueBytesMax);
    if (has_name && key_.size() <= kKeyBytesMax) {
      read_value(input_, type, vendor_, key_, deadline, templates_, commands_);
      has_failed_in_key_ = !input_.ok();
      return;
    }
    DiscardedCommands nowhere;
    KeyCommands discarded(nowhere);
    read_value(input_, type, vendor_, "", deadline, templates_, discarded);
    if (!has_name) return left_out(kTooLarge);
    if (input_.ok()) sink_.value_left_out(key_, kTooLarge);
  }

  // A value has no size, so one of an unknown type cannot be skipped.
  void refuse_type(uint8_t type) {
    if (type == kRateLimiter && vendor_ == Vendor::kRedis && version_ == kLastRedisVersion) {
      return input_.fail(Status::invalid(
          "it has a GCRA rate limiter (RDB type 33), which ram cannot read; delete those keys, or "
          "copy from the running server instead, with ram load redis://HOST:PORT"));
    }
    const std::string what = "the type " + std::to_string(type) + " is unknown";
    if (version_ <= (vendor_ == Vendor::kValkey ? kLastValkeyVersion : kLastRedisVersion)) {
      return input_.damaged(what);
    }
    input_.fail(Status::invalid(
        "it is from a newer server (RDB version " + std::to_string(version_) + "), and " + what +
        "; copy from the running server instead, with ram load redis://HOST:PORT"));
  }

  // Modules write counters here even when they are not used. Anything that a user made has a name.
  void skip_module_aux() {
    const std::string name = module_name(input_.length());
    if (skip_module_data(input_)) left_out("global data of " + name + " (ram has no modules)");
  }

  void skip_key_metadata() {
    for (uint64_t left = input_.length(); left > 0 && input_.ok(); --left) {
      (void)input_.bytes(4);  // the class
      (void)skip_module_data(input_);
      left_out("module metadata of a key (the key itself is loaded)");
    }
  }

  void skip_slot_import() {
    input_.skip_string();
    for (uint64_t left = input_.length(); left > 0 && input_.ok(); --left) input_.skip_lengths(2);
    left_out("slot import in progress (the file has only some keys of those slots)");
  }

  void left_out(std::string_view what) {
    if (input_.ok()) sink_.left_out(what);
  }

  Input& input_;
  CommandSink& sink_;
  KeyCommands commands_;
  HashTemplates templates_;
  Vendor vendor_ = Vendor::kRedis;
  uint64_t version_ = 0;
  FileInfo info_;
  KeyCommands::Deadline deadline_;  // of the next key
  std::string key_;
  bool has_failed_in_key_ = false;
};

}  // namespace

bool is_rdb(std::string_view head) {
  return head.starts_with("REDIS0") || head.starts_with("VALKEY");
}

Result<FileInfo> read_file(Input& input, CommandSink& sink) {
  return FileReader(input, sink).read();
}

}  // namespace ram::resp::rdb
