/// One side of a TLS connection (RFC 8446, RFC 5246), without the socket: the caller passes in
/// received bytes and sends the output.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "port/secure_connection.h"
#include "tls/identity.h"

struct ssl_st;

namespace dlog::tls {

/// The maximum plaintext size of a TLS record (RFC 8446 §5.1).
inline constexpr std::size_t kRecordBytes = 16 << 10;

/// Belongs to one core at a time.
class Session {
  public:
    /// Creates the server side.
    explicit Session(IdentityPtr identity);
    /// Creates the client side. The server's certificate must match `host`, unless the identity
    /// disables host name verification.
    Session(IdentityPtr identity, const std::string& host);

    enum class Outcome : std::uint8_t {
        kDone,
        kNeedsInput,
        kFinished,  ///< The peer has closed its side.
        kFailed,    ///< `fault` returns the reason.
    };

    /// Performs a step of the handshake; repeat it until kDone.
    [[nodiscard]] Outcome do_handshake();
    /// Supplies input from the peer, initially or after kNeedsInput. The bytes must stay valid and
    /// unchanged until the next kNeedsInput.
    void received(ByteView bytes);
    /// Returns the bytes to send to the peer, which may be empty.
    [[nodiscard]] Buffer take_output();
    [[nodiscard]] std::size_t output_bytes() const;

    /// Encrypts bytes for the peer. Call it only after the handshake.
    [[nodiscard]] Outcome encrypt(ByteView bytes);
    /// Decrypts the peer's bytes into `into`. On kDone, `count` is at least 1.
    [[nodiscard]] Outcome decrypt(MutableBytes into, std::size_t& count);

    /// Returns the negotiated parameters. Call it only after the handshake.
    [[nodiscard]] port::Agreement agreement() const;
    /// Explains the failure for the operator. Call it right after kFailed, on the same thread.
    [[nodiscard]] std::string fault() const;

  private:
    struct Free {
        void operator()(ssl_st* session) const;
    };
    struct Wire;
    struct FreeWire {
        void operator()(Wire* wire) const;
    };
    friend struct WireMethod;
    [[nodiscard]] Outcome outcome_of(int result) const;

    IdentityPtr identity_;
    std::unique_ptr<Wire, FreeWire> wire_;  // outlives `session_`, which uses it
    std::unique_ptr<ssl_st, Free> session_;
};

}  // namespace dlog::tls
