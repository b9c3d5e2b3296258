#include "duck/errors.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace dlog::duck {
namespace {

using duckdb::ExceptionType;

/// PostgreSQL 15, appendix A.
std::string_view state_of_catalog_error(const duckdb::ErrorData& thrown) {
    const auto& info = thrown.ExtraInfo();
    const auto subtype = info.find("error_subtype");
    const auto type = info.find("type");
    const bool is_table = type == info.end() || type->second == "Table" || type->second == "View";
    if (subtype != info.end() && subtype->second == "ENTRY_ALREADY_EXISTS")
        return is_table ? "42P07" : "42710";
    if (thrown.RawMessage().find("already exists") != std::string::npos) return "42P07";
    if (thrown.RawMessage().find("because schema") != std::string::npos) return "3F000";
    if (is_table) return "42P01";
    if (type->second.find("Function") != std::string::npos) return "42883";
    return type->second == "Schema" ? "3F000" : "42704";
}

/// Words in the messages of DuckDB's binder, and PostgreSQL's SQLSTATE for each.
constexpr std::array<std::pair<std::string_view, std::string_view>, 13> kBinderStates = {{
    {"does not have a column", "42703"},
    {"not found in FROM clause", "42703"},
    {"Referenced update column", "42703"},
    {"Referenced table", "42P01"},
    {"Ambiguous reference", "42702"},
    {"Duplicate column name", "42701"},
    {"Multiple assignments", "42601"},
    {"values were supplied", "42601"},
    {"same number of result columns", "42601"},
    {"cannot be negative", "2201W"},
    {"GROUP BY", "42803"},
    {"Cannot compare", "42883"},
    {"No function matches", "42883"},
}};

std::string_view state_of_binder_error(const duckdb::ErrorData& thrown) {
    const auto subtype = thrown.ExtraInfo().find("error_subtype");
    if (subtype != thrown.ExtraInfo().end()) {
        if (subtype->second == "COLUMN_NOT_FOUND") return "42703";
        if (subtype->second == "NO_MATCHING_FUNCTION") return "42883";
        if (subtype->second == "UNSUPPORTED") return "0A000";
    }
    const std::string& message = thrown.RawMessage();
    const auto known = std::ranges::find_if(
        kBinderStates, [&](const auto& state) { return message.contains(state.first); });
    return known == kBinderStates.end() ? "42000" : known->second;
}

std::string_view state_of(const duckdb::ErrorData& thrown) {
    switch (thrown.Type()) {
        case ExceptionType::CATALOG:
            return state_of_catalog_error(thrown);
        case ExceptionType::BINDER:
            return state_of_binder_error(thrown);
        case ExceptionType::PARSER:
        case ExceptionType::SYNTAX:
            return "42601";
        case ExceptionType::CONVERSION:
            return thrown.RawMessage().find("out of range") == std::string::npos ? "22P02"
                                                                                 : "22003";
        case ExceptionType::OUT_OF_RANGE:
            return "22003";
        case ExceptionType::DIVIDE_BY_ZERO:
            return "22012";
        case ExceptionType::INVALID_INPUT:
        case ExceptionType::PARAMETER_NOT_ALLOWED:
            return "22023";
        case ExceptionType::PARAMETER_NOT_RESOLVED:
            return "42P18";
        case ExceptionType::MISMATCH_TYPE:
        case ExceptionType::INVALID_TYPE:
            return "42804";
        case ExceptionType::NOT_IMPLEMENTED:
        case ExceptionType::MISSING_EXTENSION:
        case ExceptionType::AUTOLOAD:
            return "0A000";
        case ExceptionType::CONSTRAINT:
            return "23000";
        case ExceptionType::TRANSACTION:
            return "25000";
        case ExceptionType::PERMISSION:
            return "42501";
        case ExceptionType::OUT_OF_MEMORY:
            return "53200";
        case ExceptionType::INTERRUPT:
            return "57014";
        case ExceptionType::IO:
            return "58030";
        default:
            return "XX000";
    }
}

std::string found(const duckdb::ErrorData& thrown, const char* name) {
    const auto entry = thrown.ExtraInfo().find(name);
    return entry == thrown.ExtraInfo().end() ? std::string() : entry->second;
}

/// DuckDB counts bytes from 0 on, PostgreSQL's clients count characters from 1 on.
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

/// DuckDB appends the line with a caret below it, which clients draw for themselves.
void leave_out_line(std::string& message) {
    if (const auto line = message.find("\n\nLINE "); line != std::string::npos)
        message.resize(line);
}

/// DuckDB's own errors have advice behind their first line.
void take_apart(contract::Error& error) {
    std::string& message = error.message;
    if (const auto advice = message.find('\n'); advice != std::string::npos) {
        if (error.hint.empty())
            error.hint = message.substr(message.find_first_not_of('\n', advice));
        message.resize(advice);
    }
}

}  // namespace

void raise(const contract::Error& error) {
    raise(error, duckdb::optional_idx());
}

void raise(const contract::Error& error, duckdb::optional_idx at) {
    // TRY() catches what is wrong with a value, class 22.
    const auto type = error.sqlstate == "57014"          ? ExceptionType::INTERRUPT
                      : error.sqlstate == "53200"        ? ExceptionType::OUT_OF_MEMORY
                      : error.sqlstate.starts_with("22") ? ExceptionType::INVALID_INPUT
                                                         : ExceptionType::EXECUTOR;
    auto more = duckdb::Exception::InitializeExtraInfo(at);
    more["sqlstate"] = error.sqlstate;
    more["detail"] = error.detail;
    more["hint"] = error.hint;
    throw duckdb::Exception(more, type, error.message);
}

contract::Error session_is_over() {
    return {.sqlstate = "57P01",
            .message = "terminating connection: the SQL engine restarts after an internal error",
            .hint = "Connect again."};
}

void refuse(std::string message, std::string hint) {
    raise({.sqlstate = "0A000", .message = std::move(message), .hint = std::move(hint)});
}

void forbid(const std::string& what, std::string hint) {
    raise({.sqlstate = "42501",
           .message = what + " is not allowed: a session has only the log",
           .hint = std::move(hint)});
}

void raise_unreadable(contract::Error error, std::string_view text, std::size_t at) {
    constexpr std::size_t kBytesShown = 60;
    // Where the character begins that this byte belongs to.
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
    if (thrown.Type() == ExceptionType::FATAL) return session_is_over();
    contract::Error error;
    error.sqlstate = found(thrown, "sqlstate");
    error.message = thrown.RawMessage();
    // Internal errors tell where the server's files are.
    error.message = error.message.substr(0, error.message.find("\n\nStack Trace"));
    error.detail = found(thrown, "detail");
    error.hint = found(thrown, "hint");
    error.position = position_of(thrown, statement);
    leave_out_line(error.message);
    if (error.sqlstate.empty()) {
        error.sqlstate = state_of(thrown);
        take_apart(error);
    }
    if (error.sqlstate == "57014" && error.message.starts_with("Interrupted"))
        error.message = "canceling statement due to user request";
    return error;
}

}  // namespace dlog::duck
