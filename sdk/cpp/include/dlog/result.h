/// Error handling: every function that can fail returns a `Result`, which is a `std::expected`.
///
///     dlog::Result<dlog::Client> client = dlog::Client::connect("127.0.0.1:9092");
///     if (!client) return fail(client.error().text.c_str());
#pragma once

#include <cstdint>
#include <expected>

#include "dlog/text.h"

namespace dlog {

/// The category of an `Error`.
enum class ErrorKind : std::uint8_t {
    kUnreachable,   ///< No connection could be established.
    kDisconnected,  ///< The connection closed before the response arrived.
    kTimedOut,      ///< A response, or buffer space, did not arrive in time.
    kBroker,        ///< The broker returned the Kafka error `code`.
    kUnsupported,   ///< The broker does not support the API or version.
    kBadResponse,   ///< The response violates the protocol.
    kBadRequest,    ///< An option, name, offset or SQL statement is invalid.
    kCorrupt,       ///< Data failed a checksum or a proof.
    kClosed,        ///< The client, producer or consumer was closed.
    kWouldBlock,    ///< The call would block: in `try_send`, or on the client thread.
    kSignIn,        ///< SASL authentication or TLS verification failed.
    kConflict,      ///< `Table::put_if` or `erase_if`: the key has a different version.
    kCannotResume,  ///< A subscription would have a gap. Discard its rows, and subscribe again.
    kRejected,      ///< An actor's handler rejected the message, which had no effect.
    kDeadLetter,    ///< An actor could not process the message, which is now in TYPE.dead.
    kMailboxFull,   ///< An actor's mailbox stayed at `max_lag`, so the message was not sent.
    kInvalidRange,  ///< A counter or generator was asked for no values, or for too many at once.
    kOverflow,      ///< A counter or generator has no values left.
    kClockBehind,   ///< The clock is too far behind an id or timestamp that was already issued.
    kDuplicateGenerator,  ///< Another generator has the same id.
    kLeaseHeld,           ///< Another holder has the lease or lock.
    kLeaseExpired,        ///< The lease has expired or was released, so its token is invalid.
    kLimitExceeded,       ///< A table or node has its maximum number of leases or waiters.
    kDiskFull,            ///< The disk or the quota is full.
    kIo,                  ///< A local file could not be opened, locked or written.
};

/// A failure, with flags that indicate how to recover from it.
struct Error {
    ErrorKind kind = ErrorKind::kClosed;
    /// The Kafka error code that the broker returned, or 0.
    std::int16_t code = 0;
    /// The same call may succeed later.
    bool is_retriable = false;
    /// The operation may or may not have taken effect. Set only for deliveries and commits.
    bool is_unknown = false;
    /// The transaction cannot be committed. Abort it, then begin another.
    bool needs_abort = false;
    /// The transactional producer is unusable, for example because it was fenced. Close it.
    bool is_fatal = false;
    /// A human-readable message: one sentence without a full stop.
    Text text;
};

/// Either a value or an `Error`.
template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog
