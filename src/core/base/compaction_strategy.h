/// A topic's `compaction.strategy` (KIP-280), which selects the record to retain for each key.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/key_prefixes.h"

namespace dlog {

class RankRule;

struct CompactionStrategy {
    enum class Kind : std::uint8_t {
        kOffset,     ///< the last record
        kFirst,      ///< the first record
        kTimestamp,  ///< the record with the latest timestamp
        kHeader,     ///< the record with the greatest number in a header
        kValue,      ///< the record with the greatest number in its value
        kRule,       ///< the record for which a CEL expression gives the greatest result
    };

    Kind kind = Kind::kOffset;
    /// The header name, the field name in a JSON value, or the rule's text. Empty if the whole
    /// value is the number.
    std::string source = {};
    /// Set by `rules::compile_strategy`, which must precede the ranking of records under kRule.
    std::shared_ptr<const RankRule> rule = nullptr;
    /// The topic is a table without a PRIMARY KEY, so its records replace each other by row id
    /// (`row_id.h`) instead of by key. Only with kOffset.
    bool uses_row_ids = false;
    KeyPrefixes key_prefixes = {};

    /// True if the strategy picks each key's record by rank (see `rank.h`), so that compaction can
    /// retain an earlier record instead of a later one.
    [[nodiscard]] bool is_ranked() const { return kind != Kind::kOffset; }
    [[nodiscard]] bool needs_headers() const {
        return kind == Kind::kHeader || kind == Kind::kRule;
    }
    bool operator==(const CompactionStrategy& other) const {
        return kind == other.kind && source == other.source && uses_row_ids == other.uses_row_ids &&
               key_prefixes == other.key_prefixes;
    }
};

}  // namespace dlog
