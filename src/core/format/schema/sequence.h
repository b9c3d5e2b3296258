/// The `sequence` topic setting, which makes a topic a SQL sequence. It holds CREATE SEQUENCE
/// options, such as `AS integer START 1 INCREMENT 1 OWNED BY users.id`.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"

namespace dlog::schema {

inline constexpr std::string_view kSequenceSetting = "sequence";

struct Sequence {
    std::string type = "bigint";  ///< or "integer", "smallint"
    std::int64_t increment = 1;
    std::int64_t least = 1;
    std::int64_t most = INT64_MAX;
    std::int64_t start = 1;
    std::int64_t cache = 1;
    bool is_cycling = false;
    /// The sequence is dropped with this column. Both are empty if it has no owner.
    std::string owner_table = {};
    std::string owner_column = {};

    bool operator==(const Sequence&) const = default;
};

/// The options of one CREATE or ALTER SEQUENCE statement. Omitted options are unset.
struct SequenceOptions {
    /// Set but empty means NO MINVALUE or NO MAXVALUE.
    using Bound = std::optional<std::optional<std::int64_t>>;

    std::optional<std::string> type = {};
    std::optional<std::int64_t> increment = {};
    Bound least = {};
    Bound most = {};
    std::optional<std::int64_t> start = {};
    std::optional<std::int64_t> cache = {};
    std::optional<bool> is_cycling = {};
    std::optional<std::string> owner_table = {};
    std::string owner_column = {};
    /// RESTART [WITH n]. It changes the sequence's value and not its definition.
    Bound restart = {};
    std::string name = {};  ///< SEQUENCE NAME, for an identity column
};

/// Parses all consecutive options. Returns false if an option lacks its value.
[[nodiscard]] bool read_sequence_options(SqlReader& reader, SequenceOptions& options);
/// Applies the options to `before`, or to PostgreSQL's defaults for a new sequence. The error
/// message has no final period.
[[nodiscard]] std::expected<Sequence, std::string> make_sequence(
    const SequenceOptions& options, const std::optional<Sequence>& before = {});

[[nodiscard]] std::expected<Sequence, std::string> parse_sequence(std::string_view text);
[[nodiscard]] std::string sequence_text(const Sequence& sequence);

/// Returns `users_id_seq` for `nextval('public.users_id_seq'::regclass)`, or `nullopt` for other
/// SQL.
[[nodiscard]] std::optional<std::string> sequence_in(std::string_view default_value);
/// Returns the names in all calls of `nextval` with a literal.
[[nodiscard]] std::vector<std::string> sequences_named_in(std::string_view sql);

}  // namespace dlog::schema
