/// Why a statement failed, in the words that PostgreSQL's clients are told.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

namespace dlog::contract {

struct Error {
    /// Five characters of PostgreSQL's appendix A, "42P01" for a table that does not exist.
    std::string sqlstate = "XX000";
    std::string message;
    std::string detail = {};
    std::string hint = {};
    /// Where in the statement, in characters from 1 on; 0: nowhere in particular.
    std::uint32_t position = 0;
};

template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::contract
