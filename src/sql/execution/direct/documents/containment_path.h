/// Gives `doc @> constant` a path expression that depends only on the constant's keys.
#pragma once

#include <optional>

#include "duck/plan_expressions.h"

namespace dlog::duck {

struct ContainmentPath {
    /// The containing operand, such as `doc` or `doc->'items'`.
    BoundPtr* operand = nullptr;
    /// The operand without the members that the constant lacks. The operator has the same result
    /// for it. It may be cached, but must not become part of a plan.
    BoundPtr projection;
};

inline constexpr char kProjectionFunction[] = "dlog_jsonb_projection";

/// Returns nothing unless the expression is `operand @> constant` or `constant <@ operand` on
/// `jsonb`.
[[nodiscard]] std::optional<ContainmentPath> as_containment_path(duckdb::ClientContext& context,
                                                                 duckdb::Expression& expression);

}  // namespace dlog::duck
