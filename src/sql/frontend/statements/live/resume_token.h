/// The token with which a client resumes a subscription on any node
/// (docs/decisions/0048-resumable-subscriptions.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/offset_range.h"
#include "statements/live/record_counts.h"
#include "statements/live/time_index.h"

namespace dlog::live {

/// A partition takes 5 to about 20 bytes.
inline constexpr std::size_t kTokenBytesMax = std::size_t{1} << 20;

/// A hash that is the same on all nodes and in all releases. It does not resist forgery.
[[nodiscard]] std::uint64_t fingerprint_of(std::string_view text);

/// The checksum of a set of rows, in any order.
struct RowChecksum {
    std::uint64_t keys = 0;
    std::uint64_t rows = 0;

    [[nodiscard]] static RowChecksum of(std::string_view key, std::string_view value);
    void add(RowChecksum more) { *this = {keys + more.keys, rows + more.rows}; }
    void subtract(RowChecksum less) { *this = {keys - less.keys, rows - less.rows}; }
    bool operator==(const RowChecksum&) const = default;
};

struct TokenInput {
    /// The fingerprint of the topic id.
    std::uint64_t topic = 0;
    /// Only the offsets, `epoch`, `excluded` and `compacted_end` are stored. For time windows,
    /// which outlive their records, `first` is the oldest offset that a row may still depend on.
    std::vector<contract::OffsetRange> cuts = {};
};

struct ResumeToken {
    /// The fingerprints of the query's text, and of its columns and kind of result.
    std::uint64_t query = 0;
    std::uint64_t columns = 0;
    /// The rows that the client has received, and that can still change.
    RowChecksum checksum = {};
    /// The event time of the newest record.
    std::int64_t newest = kNoTime;
    // These four are those of `Progress`.
    std::int64_t closed = kNoTime;
    std::int64_t frozen = kNoTime;
    RecordCounts counts = {};
    RecordCounts joined_counts = {};
    /// In the order of the plan's inputs.
    std::vector<TokenInput> inputs = {};
};

/// The text has only letters, digits, `-` and `_` (docs/formats/resume-token.md).
[[nodiscard]] std::string token_text(const ResumeToken& token);
/// Returns nullopt for a damaged token or an unknown version. A forged one may be accepted, but its
/// cuts are then well-formed, and its numbers cannot overflow.
[[nodiscard]] std::optional<ResumeToken> parse_token(std::string_view text);

/// The reasons why a reader cannot continue from an earlier cut.
enum class InputLoss : std::uint8_t {
    kNone,
    kRewound,    ///< The earlier cut shows records that the present one does not.
    kDeleted,    ///< Unread records have been deleted.
    kCompacted,  ///< Compaction has passed the earlier cut.
};

/// Compares only offsets. The caller must also check the leader epoch if it differs.
[[nodiscard]] InputLoss find_loss(const contract::OffsetRange& earlier,
                                  const contract::OffsetRange& present);

}  // namespace dlog::live
