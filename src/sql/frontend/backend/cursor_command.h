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
    bool is_held = false;  ///< WITH HOLD: it outlives its transaction.
};

struct Declare {
    std::string name;
    CursorOptions options;
    std::string_view query;  ///< points into the statement text
};
[[nodiscard]] contract::Result<Declare> parse_declare(std::string_view text);

struct Fetch {
    enum class Direction : std::uint8_t {
        kRows,      ///< `count` rows, backwards if it is negative
        kAbsolute,  ///< row number `count`, from the end if negative
        kRelative,  ///< the row at distance `count` from the current one
    };
    /// The value of `count` that represents ALL, as in FETCH ALL.
    static constexpr std::int64_t kCountMax = INT64_MAX / 2;

    std::string cursor;
    Direction way = Direction::kRows;
    std::int64_t count = 1;
    bool is_move = false;  ///< MOVE: no rows are returned.
};
[[nodiscard]] contract::Result<Fetch> parse_fetch(std::string_view text);

}  // namespace dlog::backend
