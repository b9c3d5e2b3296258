#include "cli/sql/migration/proof.h"

#include <optional>

namespace dlog::migration {

namespace {

EquationProof prove(const Migration& migration, const PathRules& after, const Equation& equation) {
    const Schema& now = migration.after;
    const std::string whose = migration.before.equation_text(equation);
    const std::optional<Path> left = migration.mapping.image_of(equation.left);
    const std::optional<Path> right = migration.mapping.image_of(equation.right);
    if (!left && !right) return {equation.line, Verdict::kYes, whose + " holds: both are dropped"};
    if (!left || !right) {
        return {equation.line, Verdict::kNo, whose + " does not hold: one side is dropped"};
    }
    const std::string there = now.equation_text({.left = *left, .right = *right});
    const Verdict holds = after.are_same(left->steps, right->steps);
    switch (holds) {
        case Verdict::kYes:
            return {equation.line, holds, whose + " holds"};
        case Verdict::kNo:
            return {equation.line, holds,
                    whose + " does not hold: no equation of " + now.name + " makes " + there};
        case Verdict::kUnknown:
            break;
    }
    return {equation.line, holds,
            "whether " + whose + " holds cannot be decided: the equations of " + now.name +
                " have too many consequences to find out whether " + there};
}

}  // namespace

std::vector<EquationProof> prove_equations(const Migration& migration, const PathRules& after) {
    std::vector<EquationProof> proofs;
    for (const Equation& equation : migration.before.equations) {
        proofs.push_back(prove(migration, after, equation));
    }
    return proofs;
}

}  // namespace dlog::migration
