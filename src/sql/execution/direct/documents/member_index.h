/// Finds the rows of a keyed table by a member of their JSON documents, through the hash indexes of
/// its row stores.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "rowstore/row_lookup.h"
#include "statements/parser/member_path.h"
#include "tables/keyed_table.h"

namespace dlog::duck {

/// Returns the name of the table's index on this path, or nothing if it has none.
[[nodiscard]] std::optional<std::string> member_index_of(const KeyedTable& table,
                                                         const parser::MemberPath& path);

/// Returns what the path's operators give for the document, without the cast. Nothing means NULL.
[[nodiscard]] std::optional<std::string> member_value(std::string_view document,
                                                      const parser::MemberPath& path);

/// Whether the text is how an integer of this width is printed.
[[nodiscard]] bool is_canonical_integer(std::string_view text, int bits);

struct MemberSearch {
    KeyedTable& table;
    /// It must have an index.
    const parser::MemberPath& path;
    /// If the path has a cast, each satisfies `is_canonical_integer`.
    std::vector<std::string> values;
    /// The columns to read, as positions in `KeyedRows::types`.
    std::vector<duckdb::idx_t> columns;
    /// The search fails rather than read more rows from one part of a row store, such as its tail.
    /// By default, it fails if a scan is faster.
    std::optional<std::size_t> rows_max = {};
    std::optional<PointInTime> at = {};
};

enum class MembersFound : std::uint8_t {
    kNone,  ///< The index is unavailable, or there are too many rows. `use` was not called.
    kExact,
    /// The rows include some whose member is not a canonical integer. Only the cast can tell
    /// whether such a row matches, or makes the statement fail.
    kSuperset,
};

/// Calls `use` for the rows whose member has one of the values, as the statement sees them. It
/// includes the transaction's own writes. May throw.
[[nodiscard]] MembersFound find_members(duckdb::ClientContext& context, const MemberSearch& search,
                                        const RowLookup::Use& use);

}  // namespace dlog::duck
