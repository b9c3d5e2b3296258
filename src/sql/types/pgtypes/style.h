/// A client's output format settings (PostgreSQL 15 §8.5.2, §20.11.2).
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "contract/time_zone.h"
#include "pgtypes/encoding.h"

namespace dlog::pgtypes {

enum class DateStyle : std::uint8_t { kIso, kSql, kPostgres, kGerman };
enum class DateOrder : std::uint8_t { kMdy, kDmy, kYmd };
enum class IntervalStyle : std::uint8_t { kPostgres, kPostgresVerbose, kSqlStandard, kIso8601 };

/// The defaults match PostgreSQL's, and are the style in which the engine formats values.
struct Style {
    DateStyle dates = DateStyle::kIso;
    DateOrder order = DateOrder::kMdy;
    IntervalStyle intervals = IntervalStyle::kPostgres;
    bool escapes_bytes = false;
    /// If positive, floats are printed with as many digits as they need to round-trip.
    int extra_float_digits = 1;
    Encoding encoding = Encoding::kUtf8;
    std::shared_ptr<contract::TimeZone> zone = {};  ///< null for UTC

    /// Both setters take the setting's value as SHOW prints it.
    void set_date_style(std::string_view value) {
        dates = value.starts_with("SQL")        ? DateStyle::kSql
                : value.starts_with("Postgres") ? DateStyle::kPostgres
                : value.starts_with("German")   ? DateStyle::kGerman
                                                : DateStyle::kIso;
        order = value.ends_with("DMY")   ? DateOrder::kDmy
                : value.ends_with("YMD") ? DateOrder::kYmd
                                         : DateOrder::kMdy;
    }
    void set_interval_style(std::string_view value) {
        intervals = value == "postgres_verbose" ? IntervalStyle::kPostgresVerbose
                    : value == "sql_standard"   ? IntervalStyle::kSqlStandard
                    : value == "iso_8601"       ? IntervalStyle::kIso8601
                                                : IntervalStyle::kPostgres;
    }
};

}  // namespace dlog::pgtypes
