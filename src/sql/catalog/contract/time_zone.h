/// Time zone interfaces. Only the engine has the time zone database.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace dlog::contract {

/// Not thread-safe.
class TimeZone {
  public:
    virtual ~TimeZone() = default;
    /// The canonical spelling, such as "Europe/Rome".
    [[nodiscard]] virtual const std::string& name() const = 0;
    /// Returns the zone's offset in seconds ahead of UTC, at `utc_us` microseconds since 1970.
    [[nodiscard]] virtual std::int32_t offset_s(std::int64_t utc_us) = 0;
};

/// Time zone lookup and selection for one session.
class TimeZones {
  public:
    virtual ~TimeZones() = default;
    /// Returns null if no zone has this name. Thread-safe.
    [[nodiscard]] virtual std::shared_ptr<TimeZone> find(std::string_view name) = 0;
    /// Sets the time zone for the session's later statements. `name` must be known to `find`.
    virtual void use(const std::string& name) = 0;
};

}  // namespace dlog::contract
