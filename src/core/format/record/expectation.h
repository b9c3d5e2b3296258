/// Conditional records: a record can require that the latest record with its key has a given
/// offset. See docs/guides/models/conditional-records.md.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/reader.h"

namespace dlog::record {

/// The header's value is a decimal offset, or -1 if the key must not exist.
inline constexpr std::string_view kExpectHeader = "dlog-expect";

[[nodiscard]] inline bool is_expect_header(ByteView key) {
    return as_text(key) == kExpectHeader;
}

/// Returns the expected offset, or nothing for an unconditional record. Returns an error message if
/// the header is malformed.
[[nodiscard]] std::expected<std::optional<Offset>, std::string> read_expectation(
    RecordHeaders headers);

/// The reason why a conditional record was rejected.
struct Conflict {
    std::string key;  ///< Formatted by `short_key`.
    Offset expected;  ///< kNoOffset means that the key must not exist.
    /// The offset of the key's latest record, or kNoOffset if the key does not exist. Unset if
    /// another producer's open transaction has written the key, so the outcome is not yet known.
    std::optional<Offset> actual;
    bool operator==(const Conflict&) const = default;
};

/// Formats a key for messages: escaped, and truncated if it is long.
[[nodiscard]] std::string short_key(ByteView key);

/// The message that the producer receives with INVALID_RECORD. Clients parse it, so do not change
/// its format.
[[nodiscard]] std::string conflict_text(const Conflict& conflict);
/// Finds and parses a conflict message in `text`, for example in a client's error.
[[nodiscard]] std::optional<Conflict> find_conflict(std::string_view text);

}  // namespace dlog::record
