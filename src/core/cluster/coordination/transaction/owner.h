/// The transactional ids that nodes use for SQL. Each names the process that owns it, so that a
/// coordinator can abort its transaction when that process is lost.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace dlog::coordination::transaction {

/// Transactional ids with this prefix are reserved for nodes.
inline constexpr std::string_view kSqlIdPrefix = "dlog-sql-";

/// One process of a node.
struct Owner {
    NodeId node;
    /// Increases with each start of the node.
    std::uint64_t incarnation = 0;

    bool operator==(const Owner&) const = default;
};

/// Returns `dlog-sql-NODE-INCARNATION-NUMBER`.
[[nodiscard]] std::string sql_id(const Owner& owner, std::uint32_t number);
/// Returns nullopt unless the id has the form of `sql_id`.
[[nodiscard]] std::optional<Owner> owner_of(std::string_view transactional_id);

}  // namespace dlog::coordination::transaction
