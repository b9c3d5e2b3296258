/// Time zones. Only the engine has their rules.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace dlog::contract {

/// For one thread at a time.
class TimeZone {
  public:
    virtual ~TimeZone() = default;
    /// As it is spelt correctly: "Europe/Rome".
    [[nodiscard]] virtual const std::string& name() const = 0;
    /// The seconds by which its clocks are ahead of UTC, so many microseconds after 1970-01-01.
    [[nodiscard]] virtual std::int32_t offset_s(std::int64_t utc_us) = 0;
};

/// The zones of one session.
class TimeZones {
  public:
    virtual ~TimeZones() = default;
    /// Any thread. Returns null if no zone has this name.
    [[nodiscard]] virtual std::shared_ptr<TimeZone> find(std::string_view name) = 0;
    /// The session's next statements are in the zone, which `find` knows by this name.
    virtual void use(const std::string& name) = 0;
};

}  // namespace dlog::contract
