/// DECLARE, FETCH and MOVE (PostgreSQL's documentation, these commands).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "contract/error.h"

namespace dlog::backend {

struct CursorOptions {
    bool is_binary = false;
    bool is_scrollable = false;
    bool is_held = false;  ///< It outlives its transaction.
};

struct Declare {
    std::string name;
    CursorOptions options;
    std::string_view query;  ///< in the statement's text
};
[[nodiscard]] contract::Result<Declare> parse_declare(std::string_view text);

struct Fetch {
    enum class Way : std::uint8_t {
        kRows,      ///< `count` rows, backwards if it is negative
        kAbsolute,  ///< the row of that number, from the end if it is negative
        kRelative,  ///< the row so far from the present one
    };
    /// Stands for ALL.
    static constexpr std::int64_t kCountMax = INT64_MAX / 2;

    std::string cursor;
    Way way = Way::kRows;
    std::int64_t count = 1;
    bool is_move = false;  ///< The client gets no rows.
};
[[nodiscard]] contract::Result<Fetch> parse_fetch(std::string_view text);

}  // namespace dlog::backend
