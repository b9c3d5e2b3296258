/// The errors of queries.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace dlog::cypher {

/// The names are those of openCypher's conformance suite, which `name_of` writes without the "k".
enum class Reason : std::uint8_t {
    // Found before the query runs.
    kAmbiguousAggregationExpression,
    kColumnNameConflict,
    kCreatingVarLength,
    kDifferentColumnsInUnion,
    kFloatingPointOverflow,
    kIntegerOverflow,
    kInvalidAggregation,
    kInvalidArgumentType,
    kInvalidClauseComposition,
    kInvalidDelete,
    kInvalidNumberLiteral,
    kInvalidNumberOfArguments,
    kInvalidParameterUse,
    kInvalidRelationshipPattern,
    kInvalidUnicodeCharacter,
    kInvalidUnicodeLiteral,
    kMissingParameter,
    kNegativeIntegerArgument,
    kNestedAggregation,
    kNoExpressionAlias,
    kNoSingleRelationshipType,
    kNoVariablesInScope,
    kNonConstantExpression,
    kProcedureNotFound,
    kRelationshipUniquenessViolation,
    kRequiresDirectedRelationship,
    kUndefinedVariable,
    kUnexpectedSyntax,
    kUnknownFunction,
    kVariableAlreadyBound,
    kVariableTypeConflict,
    // Found while it runs.
    kDeleteConnectedNode,
    kDeletedEntityAccess,
    kInvalidArgumentValue,
    kInvalidPropertyType,
    kMapElementAccessByNonString,
    kMergeReadOwnWrites,
    kNumberOutOfRange,
    // These are not in the suite.
    kLimitExceeded,
    kUnsupported,
    kStorage,  ///< the source of a graph has failed; the message says why
};

[[nodiscard]] std::string_view name_of(Reason reason);

struct Error {
    Reason reason = Reason::kUnexpectedSyntax;
    /// The byte of the query's text that the error is about.
    std::size_t at = 0;
    std::string message;
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(Reason reason, std::size_t at,
                                                 std::string message) {
    return std::unexpected(Error{.reason = reason, .at = at, .message = std::move(message)});
}

}  // namespace dlog::cypher
