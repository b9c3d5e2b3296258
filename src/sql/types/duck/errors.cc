#include "duck/errors.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/sqlstate.h"

namespace dlog::duck {
namespace {

using duckdb::ExceptionType;

/// The SQLSTATEs are from PostgreSQL 15, appendix A.
std::string_view state_of_catalog_error(const duckdb::ErrorData& thrown) {
    const auto& info = thrown.ExtraInfo();
    const auto subtype = info.find("error_subtype");
    const auto type = info.find("type");
    const bool is_table = type == info.end() || type->second == "Table" || type->second == "View";
    if (subtype != info.end() && subtype->second == "ENTRY_ALREADY_EXISTS")
        return is_table ? sqlstate::kDuplicateTable : sqlstate::kDuplicateObject;
    if (thrown.RawMessage().find("already exists") != std::string::npos)
        return sqlstate::kDuplicateTable;
    if (thrown.RawMessage().find("because schema") != std::string::npos)
        return sqlstate::kInvalidSchemaName;
    if (is_table) return sqlstate::kUndefinedTable;
    if (type->second.find("Function") != std::string::npos) return sqlstate::kUndefinedFunction;
    return type->second == "Schema" ? sqlstate::kInvalidSchemaName : sqlstate::kUndefinedObject;
}

/// Maps substrings of DuckDB's binder errors to PostgreSQL SQLSTATEs.
constexpr std::array<std::pair<std::string_view, std::string_view>, 16> kBinderStates = {{
    {"Max expression depth", sqlstate::kStatementTooComplex},
    {"does not have a column", sqlstate::kUndefinedColumn},
    {"not found in FROM clause", sqlstate::kUndefinedColumn},
    {"Referenced update column", sqlstate::kUndefinedColumn},
    {"Referenced table", sqlstate::kUndefinedTable},
    {"Ambiguous reference", sqlstate::kAmbiguousColumn},
    {"Duplicate column name", sqlstate::kDuplicateColumn},
    {"Multiple assignments", sqlstate::kSyntaxError},
    {"values were supplied", sqlstate::kSyntaxError},
    {"same number of result columns", sqlstate::kSyntaxError},
    {"cannot be negative", sqlstate::kInvalidRowCountInLimitClause},
    {"as conflict target are not referenced", "42P10"},  // invalid_column_reference
    {"GROUP BY", sqlstate::kGroupingError},
    {"Cannot compare", sqlstate::kUndefinedFunction},
    {"does not support the supplied arguments", sqlstate::kUndefinedFunction},
    {"No function matches", sqlstate::kUndefinedFunction},
}};

std::string_view state_of_binder_error(const duckdb::ErrorData& thrown) {
    const auto subtype = thrown.ExtraInfo().find("error_subtype");
    if (subtype != thrown.ExtraInfo().end()) {
        if (subtype->second == "COLUMN_NOT_FOUND") return sqlstate::kUndefinedColumn;
        if (subtype->second == "NO_MATCHING_FUNCTION") return sqlstate::kUndefinedFunction;
        if (subtype->second == "UNSUPPORTED") return sqlstate::kFeatureNotSupported;
    }
    const std::string& message = thrown.RawMessage();
    const auto known = std::ranges::find_if(
        kBinderStates, [&](const auto& state) { return message.contains(state.first); });
    return known == kBinderStates.end() ? sqlstate::kSyntaxErrorOrAccessRuleViolation
                                        : known->second;
}

std::string_view state_of(const duckdb::ErrorData& thrown) {
    switch (thrown.Type()) {
        case ExceptionType::CATALOG:
            return state_of_catalog_error(thrown);
        case ExceptionType::BINDER:
            return state_of_binder_error(thrown);
        case ExceptionType::PARSER:
        case ExceptionType::SYNTAX:
            return sqlstate::kSyntaxError;
        case ExceptionType::CONVERSION:
            return thrown.RawMessage().find("out of range") == std::string::npos
                       ? sqlstate::kInvalidTextRepresentation
                       : sqlstate::kNumericValueOutOfRange;
        case ExceptionType::OUT_OF_RANGE:
            return sqlstate::kNumericValueOutOfRange;
        case ExceptionType::DIVIDE_BY_ZERO:
            return sqlstate::kDivisionByZero;
        case ExceptionType::INVALID_INPUT:
            if (thrown.RawMessage().starts_with("More than one row returned by a subquery"))
                return sqlstate::kCardinalityViolation;
            [[fallthrough]];
        case ExceptionType::PARAMETER_NOT_ALLOWED:
            return sqlstate::kInvalidParameterValue;
        case ExceptionType::PARAMETER_NOT_RESOLVED:
            return sqlstate::kIndeterminateDatatype;
        case ExceptionType::MISMATCH_TYPE:
        case ExceptionType::INVALID_TYPE:
            return sqlstate::kDatatypeMismatch;
        case ExceptionType::NOT_IMPLEMENTED:
        case ExceptionType::MISSING_EXTENSION:
        case ExceptionType::AUTOLOAD:
            return sqlstate::kFeatureNotSupported;
        case ExceptionType::CONSTRAINT:
            return sqlstate::kIntegrityConstraintViolation;
        case ExceptionType::TRANSACTION:
            return sqlstate::kInvalidTransactionState;
        case ExceptionType::PERMISSION:
            return sqlstate::kInsufficientPrivilege;
        case ExceptionType::OUT_OF_MEMORY:
            return sqlstate::kOutOfMemory;
        case ExceptionType::INTERRUPT:
            return sqlstate::kQueryCanceled;
        case ExceptionType::IO:
            return sqlstate::kIoError;
        default:
            return sqlstate::kInternalError;
    }
}

std::string found(const duckdb::ErrorData& thrown, const char* name) {
    const auto entry = thrown.ExtraInfo().find(name);
    return entry == thrown.ExtraInfo().end() ? std::string() : entry->second;
}

/// DuckDB reports a 0-based byte offset. PostgreSQL clients expect a 1-based character position.
std::uint32_t position_of(const duckdb::ErrorData& thrown, std::string_view statement) {
    const std::string text = found(thrown, "position");
    std::size_t byte = 0;
    const auto [end, failed] = std::from_chars(text.data(), text.data() + text.size(), byte);
    if (text.empty() || failed != std::errc() || byte > statement.size()) return 0;
    return 1 +
           static_cast<std::uint32_t>(std::ranges::count_if(statement.substr(0, byte), [](char c) {
               return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U;
           }));
}

/// Removes the source line and caret that DuckDB appends, since clients print their own.
void leave_out_line(std::string& message) {
    if (const auto line = message.find("\n\nLINE "); line != std::string::npos)
        message.resize(line);
}

/// Splits a DuckDB error message: the lines after the first become the hint.
void take_apart(contract::Error& error) {
    std::string& message = error.message;
    if (const auto advice = message.find('\n'); advice != std::string::npos) {
        if (error.hint.empty())
            error.hint = message.substr(message.find_first_not_of('\n', advice));
        message.resize(advice);
    }
}

}  // namespace

void raise(std::string state, std::string message, std::string hint) {
    raise(contract::fail(std::move(state), std::move(message), std::move(hint)).error());
}

void raise(const contract::Error& error) {
    raise(error, duckdb::optional_idx());
}

void raise(const contract::Error& error, duckdb::optional_idx at) {
    // The exception type lets TRY() catch data exceptions (SQLSTATE class 22), and lets DDL go on
    // after it finds a view whose column is gone.
    const bool is_unresolved = error.sqlstate == sqlstate::kUndefinedColumn ||
                               error.sqlstate == sqlstate::kAmbiguousColumn;
    const auto type = error.sqlstate == sqlstate::kQueryCanceled ? ExceptionType::INTERRUPT
                      : error.sqlstate == sqlstate::kOutOfMemory ? ExceptionType::OUT_OF_MEMORY
                      : error.sqlstate.starts_with("22")         ? ExceptionType::INVALID_INPUT
                      : is_unresolved                            ? ExceptionType::BINDER
                                                                 : ExceptionType::EXECUTOR;
    auto more = duckdb::Exception::InitializeExtraInfo(at);
    more["sqlstate"] = error.sqlstate;
    more["detail"] = error.detail;
    more["hint"] = error.hint;
    throw duckdb::Exception(more, type, error.message);
}

contract::Error engine_restart_error() {
    return {
        .sqlstate = sqlstate::kAdminShutdown,
        .message = "terminating connection: the SQL engine is restarting after an internal error",
        .hint = "Reconnect."};
}

void reject(std::string message, std::string hint) {
    raise(sqlstate::kFeatureNotSupported, std::move(message), std::move(hint));
}

void forbid(const std::string& what, std::string hint) {
    raise(sqlstate::kInsufficientPrivilege, what + " is not allowed in the SQL sandbox",
          std::move(hint));
}

void raise_parse_error(contract::Error error, std::string_view text, std::size_t at) {
    constexpr std::size_t kBytesShown = 60;
    // Returns the start of the UTF-8 character that contains this byte.
    const auto boundary = [&](std::size_t byte) {
        byte = std::min(byte, text.size());
        while (byte > 0 && byte < text.size() &&
               (static_cast<unsigned char>(text[byte]) & 0xC0U) == 0x80U)
            --byte;
        return byte;
    };
    const std::size_t begin = boundary(at);
    const std::size_t end = boundary(begin + kBytesShown);
    error.message += begin == end ? ", at its end"
                                  : ", at " + std::string(text.substr(begin, end - begin)) +
                                        (end < text.size() ? "..." : "");
    raise(error);
}

contract::Error error_from(const duckdb::ErrorData& thrown, std::string_view statement) {
    if (thrown.Type() == ExceptionType::FATAL) return engine_restart_error();
    contract::Error error;
    error.sqlstate = found(thrown, "sqlstate");
    error.message = thrown.RawMessage();
    // The stack trace of an internal error would reveal the server's file paths.
    error.message = error.message.substr(0, error.message.find("\n\nStack Trace"));
    error.detail = found(thrown, "detail");
    error.hint = found(thrown, "hint");
    error.position = position_of(thrown, statement);
    leave_out_line(error.message);
    if (error.sqlstate.empty()) {
        error.sqlstate = state_of(thrown);
        take_apart(error);
    }
    // DuckDB's advice names a setting that no session may change.
    if (thrown.Type() == ExceptionType::OUT_OF_MEMORY &&
        thrown.RawMessage().contains("max_temp_directory_size")) {
        error.message = "the statement needs too much space for spill files";
        error.detail =
            "They may use half of the free disk space, and at most a tenant's sql.spill.bytes.";
        error.hint = "Process fewer rows at a time.";
    }
    if (error.sqlstate == sqlstate::kQueryCanceled && error.message.starts_with("Interrupted"))
        error.message = "canceling statement due to user request";
    return error;
}

void raise_float_overflow() {
    raise(sqlstate::kNumericValueOutOfRange, "value out of range: overflow");
}

}  // namespace dlog::duck
