// One TLS connection without its socket: what the wire brings goes in, what it is to carry comes
// out.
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

// Who the other side proved to be.
struct Proof {
  // What it called itself when it showed that it knows a secret; who dialled does not hear one.
  std::string secret_name;
  // Of its certificate: the common name, if it has one, and it is text.
  std::string certificate_name;
  WallMs certificate_until{};  // 0: it showed none
};

class Session {
 public:
  // As Context::accept() and dial() make it.
  Session(std::shared_ptr<const Context::Shared> shared, bool dials, std::string name);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Whether who sends these first bytes speaks TLS.
  static bool begins(std::string_view wire) { return !wire.empty() && wire.front() == '\x16'; }

  // To be read at once, or later.
  void receive(std::string_view wire);
  // How much of `room` was filled. 0: more has to arrive first, or nothing will.
  size_t read(std::span<char> room);
  // Requires: established().
  void write(std::string_view plain);
  // We send no more. Again: nothing happens.
  void finish();
  // In TLS 1.3, the sending key is replaced after this many bytes.
  void set_bytes_per_key(uint64_t bytes) { bytes_per_key_ = bytes; }
  bool has_output() const { return !output_.empty(); }
  std::string take_output();

  // The handshake is done, and the other side is who it is to be.
  bool established() const { return established_; }
  // The other side sends no more.
  bool ended() const { return ended_; }
  // What went wrong, in a line that goes on from "it"; empty: nothing. Take the output all the
  // same: it tells the other side.
  const std::string& failure() const { return failure_; }
  // kTlsNotSpoken, or one of the reasons about certificates; kNone for any other failure.
  Reason failure_reason() const { return failure_reason_; }
  const Proof& proof() const { return proof_; }

 private:
  friend class Context;
  struct Callbacks;

  // The context is to ask its sessions about secrets.
  static void know_secrets(ssl_ctx_st* ssl);
  // False: the session has failed, perhaps just now.
  bool may_go_on(const OpenSslUse& use);
  // True: done.
  bool shake_hands();
  // Why a call of OpenSSL did not succeed.
  void note(int result);

  const std::shared_ptr<const Context::Shared> shared_;
  std::string name_;       // Context::dial
  std::string identity_;   // that was shown
  ssl_st* ssl_ = nullptr;  // null: OpenSSL could not make one, and the session has failed
  std::string input_;
  size_t input_at_ = 0;
  std::string output_;
  size_t answers_bytes_ = 0;  // of output_: what OpenSSL answered by itself since the handshake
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
