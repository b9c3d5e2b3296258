/// Divides an engine's memory among the program, DuckDB and the row stores' tails.
#pragma once

#include <algorithm>
#include <cstddef>

#include "contract/engine.h"

namespace dlog::duck {

struct MemoryShares {
    /// DuckDB's memory limit, which covers neither the program nor the tails.
    std::size_t duckdb_bytes = 0;
    /// Tails are merged once they exceed this together. They can reach twice as much.
    /// It also limits the overlays.
    std::size_t tail_bytes = 0;
};

[[nodiscard]] inline MemoryShares memory_shares(const contract::Options& options) {
    constexpr std::size_t kProgramBytes = std::size_t{128} << 20;
    // With less, ordinary statements would fail, so a small engine exceeds its limit instead.
    constexpr std::size_t kDuckdbBytesMin = std::size_t{112} << 20;
    const std::size_t all = options.memory_bytes;
    // A column builder has no row stores, and without files they must fit in DuckDB's part.
    if (all <= kProgramBytes || options.is_builder || options.tables_dir.empty())
        return {.duckdb_bytes = all, .tail_bytes = all / 8};
    const auto all_but = [&](std::size_t bytes) { return all - std::min(all, bytes); };
    const std::size_t duckdb_bytes = std::max(kDuckdbBytesMin, all_but(kProgramBytes + all / 4));
    // DuckDB's minimum comes out of the tails' share, down to a sixteenth. Below 275 MiB the sum
    // therefore exceeds the limit; memory_limit_test.py checks that the peak at 256 MiB does not.
    const std::size_t tail_bytes = std::max(all / 16, all_but(kProgramBytes + duckdb_bytes) / 2);
    return {.duckdb_bytes = duckdb_bytes, .tail_bytes = tail_bytes};
}

}  // namespace dlog::duck
