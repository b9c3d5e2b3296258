/// Converts between the 128-bit scaled integers of DuckDB and of the `sparql` module.
#pragma once

#include <cstdint>

#include "duck/duckdb.h"
#include "sparql/decimal.h"

namespace dlog::duck {

using Units = sparql::Decimal::Units;

inline Units units_of(duckdb::hugeint_t number) {
    return (Units{number.upper} << 64) | Units{number.lower};
}

inline duckdb::hugeint_t hugeint_of(Units units) {
    return {static_cast<std::int64_t>(units >> 64), static_cast<std::uint64_t>(units)};
}

}  // namespace dlog::duck
