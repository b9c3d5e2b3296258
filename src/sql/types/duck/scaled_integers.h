/// Converts between the 128-bit scaled integers of DuckDB and of `base/decimal.h`.
#pragma once

#include <cstdint>

#include "base/decimal.h"
#include "duck/duckdb.h"

namespace dlog::duck {

using Units = Decimal::Units;

inline Units units_of(duckdb::hugeint_t number) {
    return (Units{number.upper} << 64) | Units{number.lower};
}

inline duckdb::hugeint_t hugeint_of(Units units) {
    return {static_cast<std::int64_t>(units >> 64), static_cast<std::uint64_t>(units)};
}

}  // namespace dlog::duck
