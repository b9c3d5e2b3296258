/// Cypher query errors.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace dlog::cypher {

/// The error names of the openCypher TCK. `name_of` returns them without the "k" prefix.
enum class Reason : std::uint8_t {
    // Compile-time errors.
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
    // Runtime errors.
    kDeleteConnectedNode,
    kDeletedEntityAccess,
    kInvalidArgumentValue,
    kInvalidPropertyType,
    kMapElementAccessByNonString,
    kMergeReadOwnWrites,
    kNumberOutOfRange,
    // Errors that the TCK does not define.
    kLimitExceeded,
    kUnsupported,
    kStorage,  ///< the graph's source failed; the message has the cause
};

[[nodiscard]] std::string_view name_of(Reason reason);

struct Error {
    Reason reason = Reason::kUnexpectedSyntax;
    /// Byte offset of the error in the query text.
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
