/// A statement error, with the fields of PostgreSQL's ErrorResponse.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

#include "base/sqlstate.h"

namespace dlog::contract {

struct Error {
    /// Five characters of PostgreSQL's appendix A, "42P01" for a table that does not exist.
    std::string sqlstate = sqlstate::kInternalError;
    std::string message;
    std::string detail = {};
    std::string hint = {};
    /// The 1-based character position in the statement, or 0 if there is none.
    std::uint32_t position = 0;
    /// The place in the statement's input, such as `COPY birds, line 778, column weight`.
    std::string context = {};
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(std::string state, std::string message,
                                                 std::string hint = {}) {
    return std::unexpected(Error{
        .sqlstate = std::move(state), .message = std::move(message), .hint = std::move(hint)});
}

}  // namespace dlog::contract
