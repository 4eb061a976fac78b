// One TLS connection without its socket. The caller passes in the bytes that it receives, and takes
// out the bytes to send.
//
//   session->receive(bytes_of_the_wire);
//   while (size_t size = session->read(room)) use(room.first(size));
//   send(session->take_output());
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/reason.h"
#include "tls/context.h"

struct ssl_st;

namespace ram::tls {

class OpenSslUse;

// The authenticated identity of the other side.
struct Proof {
  // The name that it gave when it authenticated with a secret. The dialling side receives none.
  std::string secret_name;
  // The common name of its certificate, if there is one and it is text.
  std::string certificate_name;
  WallMs certificate_until{};  // 0: it presented no certificate
};

class Session {
 public:
  // As Context::accept() and dial() make it.
  Session(std::shared_ptr<const Context::Shared> shared, bool dials, std::string name);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Whether these first bytes of a connection start a TLS handshake.
  static bool begins(std::string_view wire) { return !wire.empty() && wire.front() == '\x16'; }

  // Takes received bytes. read() may follow at once or later.
  void receive(std::string_view wire);
  // Returns the number of bytes written to `room`. 0 means that more input is needed, or that no
  // more data will come.
  size_t read(std::span<char> room);
  // Requires: established().
  void write(std::string_view plain);
  // Ends the sending direction. Further calls do nothing.
  void finish();
  // In TLS 1.3, the sending key is replaced after this many bytes.
  void set_bytes_per_key(uint64_t bytes) { bytes_per_key_ = bytes; }
  bool has_output() const { return !output_.empty(); }
  std::string take_output();

  // Whether the handshake is done and the other side has been verified.
  bool established() const { return established_; }
  // Whether the other side has finished sending.
  bool ended() const { return ended_; }
  // What went wrong, as the rest of a sentence that begins with "it"; empty if nothing did. Send
  // the output even after a failure, because it has the alert for the other side.
  const std::string& failure() const { return failure_; }
  // kTlsNotSpoken, or one of the reasons about certificates; kNone for any other failure.
  Reason failure_reason() const { return failure_reason_; }
  const Proof& proof() const { return proof_; }

 private:
  friend class Context;
  struct Callbacks;

  // Installs the callbacks through which the context asks its sessions for pre-shared keys.
  static void install_psk_callbacks(ssl_ctx_st* ssl);
  // False: the session has failed, perhaps just now.
  bool may_go_on(const OpenSslUse& use);
  // Returns true once the handshake is done.
  bool shake_hands();
  // Records why an OpenSSL call did not succeed.
  void note(int result);

  const std::shared_ptr<const Context::Shared> shared_;
  std::string name_;       // Context::dial
  std::string identity_;   // the pre-shared key identity that was presented
  ssl_st* ssl_ = nullptr;  // null: OpenSSL could not make one, and the session has failed
  std::string input_;
  size_t input_at_ = 0;
  std::string output_;
  // the part of output_ that OpenSSL generated itself after the handshake
  size_t answers_bytes_ = 0;
  // RFC 8446, section 5.5, allows an AES-GCM key about 390 GB. OpenSSL does not enforce that.
  uint64_t bytes_per_key_ = uint64_t{4} << 30;
  uint64_t bytes_with_key_ = 0;
  Reason failure_reason_ = Reason::kNone;
  bool established_ = false;
  bool ended_ = false;
  std::string failure_;
  Proof proof_;
};

}  // namespace ram::tls
