/// A column enforces its own copy of a domain's definition. A copy that ALTER DOMAIN has missed
/// would accept values that the domain forbids, and only the controller can order the two commits.
#pragma once

#include <expected>

#include "metadata/catalog/definition.h"
#include "metadata/controller.h"

namespace dlog::metadata {

/// Rejects a change that gives a column an outdated copy of a domain, or that alters, renames or
/// drops a domain without a table that has its present definition. Mirrored and restored topics are
/// exempt, because they follow their source.
[[nodiscard]] std::expected<void, Rejection> check_domain_copies(const State& state,
                                                                 const PendingChange& change);

}  // namespace dlog::metadata
