/// Time zones that need no database of rules: abbreviations and POSIX offsets (PostgreSQL 15
/// §8.5.3, B.4, B.5).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/time_zone.h"

namespace dlog::pgtypes {

class FixedZone final : public contract::TimeZone {
  public:
    FixedZone(std::string name, std::int32_t offset_s)
        : name_(std::move(name)), offset_s_(offset_s) {}
    [[nodiscard]] const std::string& name() const override { return name_; }
    [[nodiscard]] std::int32_t offset_s(std::int64_t /*utc_us*/) override { return offset_s_; }

  private:
    const std::string name_;
    const std::int32_t offset_s_;
};

struct Abbreviation {
    std::string_view name;
    std::int32_t offset_s = 0;  ///< ahead of UTC
    bool is_daylight = false;
    /// The time zone whose rules replace `offset_s`, if the abbreviation's offset has changed over
    /// the years.
    std::string_view zone = {};
};

/// The abbreviations that PostgreSQL knows by default, sorted by name.
[[nodiscard]] const std::vector<Abbreviation>& all_abbreviations();
/// Ignores case. Returns null for an unknown name.
[[nodiscard]] const Abbreviation* find_abbreviation(std::string_view name);

/// Returns a zone's abbreviation for a local time and offset, or an empty string if unknown. ICU
/// has no abbreviations, so only fixed offsets and common zones in recent decades are covered.
[[nodiscard]] std::string abbreviation_at(std::string_view zone, std::int64_t local_us,
                                          std::int32_t offset_s);

/// "UTC-2", "<+02>-02" or "-02:00": POSIX counts westwards, so all three are ahead of UTC.
[[nodiscard]] std::optional<std::int32_t> posix_offset_s(std::string_view name);
/// The offset of an abbreviation such as "PST", or of a POSIX zone without daylight saving time.
[[nodiscard]] std::optional<std::int32_t> fixed_offset_s(std::string_view name);

/// The offset for a local time. Around a transition, an ambiguous time has the later offset, and
/// a skipped time the earlier (appendix B.2). `local_us` is at least two days from overflow.
[[nodiscard]] std::int32_t offset_at_local(contract::TimeZone& zone, std::int64_t local_us);

}  // namespace dlog::pgtypes
