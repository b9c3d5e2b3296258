/// Time zones by PostgreSQL's names, with the rules of DuckDB's ICU. Any thread may use a zone.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "duck/duckdb.h"
#include "contract/time_zone.h"

namespace dlog::duck {

/// The session's current zone.
std::shared_ptr<contract::TimeZone> zone_of(duckdb::ClientContext& context);
/// Lets a client change it.
std::unique_ptr<contract::TimeZones> session_zones(duckdb::ClientContext& context);

/// Looks zones up for the rows of one chunk, which mostly need the same one.
class ZoneLookup {
  public:
    explicit ZoneLookup(duckdb::ClientContext& context) : context_(context) {}

    contract::TimeZone& session();
    /// Takes an abbreviation, a POSIX offset or a full name. Returns null for an unknown one. The
    /// result is valid until the next call.
    contract::TimeZone* find(std::string_view name);
    /// Like `find`, but throws 22023 for an unknown name.
    contract::TimeZone& named(std::string_view name);
    /// The offset for a time without a date: that at the start of the transaction.
    std::int32_t current_offset_s(contract::TimeZone& zone) const;

  private:
    duckdb::ClientContext& context_;
    std::shared_ptr<contract::TimeZone> session_;
    std::string last_name_;
    std::shared_ptr<contract::TimeZone> last_;
};

inline bool is_finite_time(std::int64_t micros) {
    return duckdb::Timestamp::IsFinite(duckdb::timestamp_t(micros));
}

/// Convert microseconds since 1970. They keep infinities, and throw 22008 on overflow.
std::int64_t to_local(contract::TimeZone& zone, std::int64_t utc_us);
std::int64_t to_utc(contract::TimeZone& zone, std::int64_t local_us);

}  // namespace dlog::duck
