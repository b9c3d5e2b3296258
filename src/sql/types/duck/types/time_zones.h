/// Time zones with PostgreSQL's names and the rules of DuckDB's ICU. Zone objects are thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "contract/time_zone.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns the session's current time zone.
std::shared_ptr<contract::TimeZone> zone_of(duckdb::ClientContext& context);
/// Returns the interface through which a client changes the session time zone.
std::unique_ptr<contract::TimeZones> session_zones(duckdb::ClientContext& context);

/// Looks up time zones for one chunk. It caches the last one, since most rows use the same.
class ZoneLookup {
  public:
    explicit ZoneLookup(duckdb::ClientContext& context) : context_(context) {}

    contract::TimeZone& session();
    /// Takes an abbreviation, a POSIX offset or a full name. Returns null for an unknown one. The
    /// result is valid until the next call.
    contract::TimeZone* find(std::string_view name);
    /// Like `find`, but throws 22023 for an unknown name.
    contract::TimeZone& named(std::string_view name);
    /// Returns the start of the transaction.
    std::int64_t now_us() const;
    /// Returns the offset for a time without a date, which is the offset at transaction start.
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

/// Returns its argument. Throws 22008 if it is before PostgreSQL's earliest timestamp.
std::int64_t checked_timestamp(std::int64_t micros);

/// Convert microseconds since 1970. Infinities are unchanged, and overflow throws 22008.
std::int64_t to_local(contract::TimeZone& zone, std::int64_t utc_us);
std::int64_t to_utc(contract::TimeZone& zone, std::int64_t local_us);

}  // namespace dlog::duck
