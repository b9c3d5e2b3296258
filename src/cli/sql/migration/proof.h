/// Proves that a mapping preserves the old schema's equations, and decides whether the old rows can
/// be recovered from the new ones.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/sql/migration/path_rules.h"
#include "cli/sql/migration/schema.h"

namespace dlog::migration {

/// Whether one equation of the old schema holds in the new one.
struct EquationProof {
    std::uint32_t line = 0;
    /// Whether it holds for all rows that obey the equations of the new schema.
    Verdict holds = Verdict::kUnknown;
    std::string text;  ///< a user-facing sentence without a final period
};

/// Returns one result per equation of the old schema. The mapping is valid (a functor) if all hold.
[[nodiscard]] std::vector<EquationProof> prove_equations(const Migration& migration,
                                                         const PathRules& after);

/// Whether any rows of the old schema can be migrated to the new one and read back unchanged
/// through the views.
///
/// On entities, the functor must be full and faithful: then the unit of its left Kan extension is
/// an isomorphism (Kelly, "Basic concepts of enriched category theory", proposition 4.23). Values
/// are not generated from rows, so the new schema may have more of them, provided that two distinct
/// old values are never forced to be equal.
struct LossProof {
    Verdict is_lossless = Verdict::kUnknown;
    std::uint32_t line = 0;  ///< in the old schema or the mapping; 0 if no line applies
    std::string text = {};   ///< the reason for a `kNo` or `kUnknown` verdict
};

/// `migration` must have passed `prove_equations`.
[[nodiscard]] LossProof prove_lossless(const Migration& migration, const PathRules& before,
                                       const PathRules& after);

}  // namespace dlog::migration
