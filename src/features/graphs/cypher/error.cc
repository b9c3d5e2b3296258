#include "graphs/cypher/error.h"

#include <array>

namespace dlog::cypher {

namespace {

constexpr std::array<std::string_view, 41> kReasonNames = {
    "AmbiguousAggregationExpression",
    "ColumnNameConflict",
    "CreatingVarLength",
    "DifferentColumnsInUnion",
    "FloatingPointOverflow",
    "IntegerOverflow",
    "InvalidAggregation",
    "InvalidArgumentType",
    "InvalidClauseComposition",
    "InvalidDelete",
    "InvalidNumberLiteral",
    "InvalidNumberOfArguments",
    "InvalidParameterUse",
    "InvalidRelationshipPattern",
    "InvalidUnicodeCharacter",
    "InvalidUnicodeLiteral",
    "MissingParameter",
    "NegativeIntegerArgument",
    "NestedAggregation",
    "NoExpressionAlias",
    "NoSingleRelationshipType",
    "NoVariablesInScope",
    "NonConstantExpression",
    "ProcedureNotFound",
    "RelationshipUniquenessViolation",
    "RequiresDirectedRelationship",
    "UndefinedVariable",
    "UnexpectedSyntax",
    "UnknownFunction",
    "VariableAlreadyBound",
    "VariableTypeConflict",
    "DeleteConnectedNode",
    "DeletedEntityAccess",
    "InvalidArgumentValue",
    "InvalidPropertyType",
    "MapElementAccessByNonString",
    "MergeReadOwnWrites",
    "NumberOutOfRange",
    "LimitExceeded",
    "Unsupported",
    "Storage",
};
static_assert(kReasonNames.size() == static_cast<std::size_t>(Reason::kStorage) + 1);

}  // namespace

std::string_view name_of(Reason reason) {
    return kReasonNames[static_cast<std::size_t>(reason)];
}

}  // namespace dlog::cypher
