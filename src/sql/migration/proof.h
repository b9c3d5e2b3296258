/// Proves that a mapping keeps what the old schema promises, and says whether the old rows can be
/// computed back from the new ones.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "migration/path_rules.h"
#include "migration/schema.h"

namespace dlog::migration {

/// Says whether one equation of the old schema holds in the new one.
struct EquationProof {
    std::uint32_t line = 0;
    /// Whether it holds for all rows that obey the equations of the new schema.
    Verdict holds = Verdict::kUnknown;
    std::string text;  ///< a sentence for a person, without a full stop
};

/// One for each equation of the old schema. The mapping is a functor if all hold.
[[nodiscard]] std::vector<EquationProof> prove_equations(const Migration& migration,
                                                         const PathRules& after);

/// Whether rows of the old schema, whatever they are, can move to the new one and be read back by
/// the views unchanged.
///
/// Between entities the functor must be full and faithful: then the unit of its left Kan extension
/// is an isomorphism (Kelly, "Basic concepts of enriched category theory", proposition 4.23).
/// Values are not made from rows, so that a new schema may have more of them, as long as two
/// different old values never have to be one new value.
struct LossProof {
    Verdict is_lossless = Verdict::kUnknown;
    std::uint32_t line = 0;  ///< of the old schema or the mapping; 0 if no line is to blame
    std::string text = {};   ///< why not, or why that is not known
};

/// `migration` has passed `prove_equations`.
[[nodiscard]] LossProof prove_lossless(const Migration& migration, const PathRules& before,
                                       const PathRules& after);

}  // namespace dlog::migration
