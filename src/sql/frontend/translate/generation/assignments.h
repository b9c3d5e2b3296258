/// Only DEFAULT can be assigned to a generated column, or to an identity column that is GENERATED
/// ALWAYS (PostgreSQL 18 §5.3, §5.4).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "contract/error.h"
#include "duck/duckdb.h"

namespace dlog::duck {

struct TargetColumn {
    enum class Kind : std::uint8_t { kPlain, kGenerated, kIdentityByDefault, kIdentityAlways };
    std::string name;
    Kind kind = Kind::kPlain;
};
/// All columns of a table in order. May be empty if all are plain.
using TargetColumns = std::vector<TargetColumn>;

/// Removes the placeholders of OVERRIDING (statements/parser/placeholders.h) from an INSERT or
/// MERGE. SYSTEM VALUE marks the values as permitted, and USER VALUE drops those of the identity
/// columns.
void apply_overriding(duckdb::SQLStatement& write, const std::function<TargetColumns()>& columns);

/// Returns 428C9 if an INSERT, UPDATE or MERGE assigns a value that is not permitted.
[[nodiscard]] std::optional<contract::Error> find_forbidden_assignment(
    const duckdb::SQLStatement& write, const TargetColumns& columns);

}  // namespace dlog::duck
