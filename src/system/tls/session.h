/// One side of a TLS connection (RFC 8446, RFC 5246), without the socket: the caller passes in
/// received bytes and sends the output.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/buffer.h"
#include "base/bytes.h"
#include "port/secured.h"
#include "tls/identity.h"

struct ssl_st;

namespace dlog::tls {

/// The maximum plaintext size of a TLS record (RFC 8446 §5.1).
inline constexpr std::size_t kRecordBytes = 16 << 10;

/// Belongs to one core at a time.
class Session {
  public:
    /// Makes the side that was called.
    explicit Session(IdentityPtr identity);
    /// Makes the side that calls `host`. The other side's certificate must contain that name or
    /// address, unless the identity says otherwise.
    Session(IdentityPtr identity, const std::string& host);

    enum class Outcome : std::uint8_t {
        kDone,
        kNeedsInput,
        kFinished,  ///< The other side will send no more.
        kFailed,    ///< fault() says why.
    };

    /// Performs a step of the handshake; repeat it until kDone.
    [[nodiscard]] Outcome shake_hands();
    /// Takes bytes from the other side, at first or after kNeedsInput. They must stay unchanged
    /// until an outcome is kNeedsInput again.
    void received(ByteView bytes);
    /// Returns the bytes to send to the other side; empty if there are none.
    [[nodiscard]] Buffer take_output();
    [[nodiscard]] std::size_t output_bytes() const;

    /// Encrypts bytes for the other side. Call it only after the handshake.
    [[nodiscard]] Outcome encrypt(ByteView bytes);
    /// Decrypts bytes from the other side into `into`; `count` is 1 or more if kDone.
    [[nodiscard]] Outcome decrypt(MutableBytes into, std::size_t& count);

    /// Call it only after the handshake.
    [[nodiscard]] port::Agreement agreement() const;
    /// Says why the session failed, for the operator. Call it right after kFailed, on that thread.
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
    std::unique_ptr<Wire, FreeWire> wire_;  // outlives the session, which reads and writes it
    std::unique_ptr<ssl_st, Free> session_;
};

}  // namespace dlog::tls
