#include "duck/types/time_zones.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include <duckdb/function/cast/cast_function_set.hpp>
#include <duckdb/transaction/meta_transaction.hpp>

#include "base/ascii.h"
#include "base/calendar.h"
#include "base/sqlstate.h"
#include "builtins/times.h"
#include "duck/errors.h"
#include "pgtypes/calendar.h"
#include "pgtypes/zones.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::Value;
using ZonePtr = std::shared_ptr<contract::TimeZone>;

constexpr const char* kZoneSetting = "TimeZone";

std::string zone_setting(ClientContext& context) {
    Value name;
    context.TryGetCurrentSetting(kZoneSetting, name);
    return name.ToString();
}

duckdb::ExtensionOption zone_option(ClientContext& context) {
    duckdb::ExtensionOption found;
    duckdb::DBConfig::GetConfig(context).TryGetExtensionOption(kZoneSetting, found);
    return found;
}

/// Does what SET does, without the cost of a statement.
void set_zone(ClientContext& context, Value name) {
    duckdb::ClientConfig::GetConfig(context).user_settings.SetUserSetting(
        zone_option(context).setting_index.GetIndex(), std::move(name));
}

/// DuckDB exposes the rules of a zone only in the cast from TIMESTAMPTZ to TIMESTAMP. The bound
/// cast owns its calendar, and copies it for each call.
class IcuZone final : public contract::TimeZone {
  public:
    /// Uses the session's current time zone.
    explicit IcuZone(ClientContext& context) : name_(zone_setting(context)), cast_(nullptr) {
        duckdb::GetCastFunctionInput input(context);
        cast_ = duckdb::CastFunctionSet::Get(context).GetCastFunction(
            LogicalType::TIMESTAMP_TZ, LogicalType::TIMESTAMP, input);
    }

    const std::string& name() const override { return name_; }

    /// No zone has two transitions in a day, so most days have one offset, which is cached.
    std::int32_t offset_s(std::int64_t utc_us) override {
        constexpr std::int64_t kMax =
            std::numeric_limits<std::int64_t>::max() - 4 * pgtypes::kDayUs;
        constexpr std::size_t kCachedDays = 8192;
        constexpr std::size_t kZoneStride = 769;  // spreads the same day of different zones
        thread_local std::vector<Day> days(kCachedDays);
        utc_us = std::clamp(utc_us, -kMax, kMax);
        const std::int64_t number = floor_divide(utc_us, pgtypes::kDayUs);
        Day& day = days[(static_cast<std::size_t>(number) + id_ * kZoneStride) % kCachedDays];
        if (day.zone_id != id_ || day.number != number)
            day = {id_, number, compute(number * pgtypes::kDayUs),
                   compute((number + 1) * pgtypes::kDayUs)};
        return day.first_s == day.last_s ? day.first_s : compute(utc_us);
    }

  private:
    struct Day {
        std::size_t zone_id = 0;
        std::int64_t number = 0;
        std::int32_t first_s = 0;
        std::int32_t last_s = 0;
    };

    std::int32_t compute(std::int64_t utc_us) const {
        duckdb::Vector utc(Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(utc_us)));
        duckdb::Vector local(LogicalType::TIMESTAMP, 1);
        duckdb::CastParameters parameters(cast_.cast_data.get(), false, nullptr, nullptr);
        try {
            cast_.function(utc, local, 1, parameters);
        } catch (const std::exception&) {
            return 0;  // Out of the calendar's range: use UTC.
        }
        const std::int64_t local_us = local.GetValue(0).GetValue<duckdb::timestamp_t>().value;
        return static_cast<std::int32_t>((local_us - utc_us) / pgtypes::kSecondUs);
    }

    static inline std::atomic<std::size_t> last_id_ = 0;
    const std::size_t id_ = ++last_id_;
    std::string name_;
    duckdb::BoundCastInfo cast_;
};

/// Unlike Europe/Moscow, MSK has no daylight saving time: that is MSD.
class MoscowStandardTime final : public contract::TimeZone {
  public:
    const std::string& name() const override { return name_; }
    std::int32_t offset_s(std::int64_t utc_us) override {
        constexpr std::int64_t kFrom = (days_of({2011, 3, 26}) * 24 + 23) * pgtypes::kHourUs;
        constexpr std::int64_t kUntil = (days_of({2014, 10, 25}) * 24 + 22) * pgtypes::kHourUs;
        return (utc_us >= kFrom && utc_us < kUntil ? 4 : 3) * 3600;
    }

  private:
    const std::string name_ = "MSK";
};

ZonePtr load_zone(ClientContext& context, const std::string& name) {
    if (name == "UTC" || name == "Etc/UTC") return std::make_shared<pgtypes::FixedZone>(name, 0);
    // The session's own connection may be running a statement.
    const duckdb::Connection other(*context.db);
    Value spelt(name);
    try {
        zone_option(context).set_function(*other.context, duckdb::SetScope::SESSION, spelt);
    } catch (const duckdb::NotImplementedException&) {
        return nullptr;
    }
    set_zone(*other.context, std::move(spelt));
    return std::make_shared<IcuZone>(*other.context);
}

/// Unknown names are cached too, since ICU compares each one with all the names that it knows.
ZonePtr cached_zone(ClientContext& context, const std::string& name) {
    constexpr std::size_t kZonesMax = 1024;
    static std::mutex mutex;
    static auto& zones = *new std::map<std::string, ZonePtr>();
    std::unique_lock lock(mutex);
    if (const auto found = zones.find(name); found != zones.end()) return found->second;
    lock.unlock();
    const ZonePtr zone = load_zone(context, name);
    lock.lock();
    if (zones.size() >= kZonesMax) zones.clear();
    return zones[name] = zone;
}

/// Accepts only IANA names. ICU also has Java's, in which BST is Bangladesh, and reads "GMT+3" with
/// the opposite sign to POSIX.
ZonePtr find_iana_zone(ClientContext& context, std::string_view name) {
    constexpr std::size_t kNameBytesMax = 64;
    constexpr std::string_view kShortNames = "CET EET EST GMT HST MET MST PRC ROC ROK UCT UTC WET";
    if (name.size() > kNameBytesMax || !Value::StringIsValid(name.data(), name.size()))
        return nullptr;
    const std::string upper = upper_ascii(name);
    const bool is_foreign = upper.size() == 3
                                ? !kShortNames.contains(upper)
                                : upper.starts_with("GMT") || upper.starts_with("UTC");
    return is_foreign ? nullptr : cached_zone(context, std::string(name));
}

ZonePtr find_any_zone(ClientContext& context, std::string_view name) {
    if (const auto offset_s = pgtypes::fixed_offset_s(name))
        return std::make_shared<pgtypes::FixedZone>(std::string(name), *offset_s);
    if (equal_ignoring_case(name, "MSK")) return std::make_shared<MoscowStandardTime>();
    const pgtypes::Abbreviation* const abbreviation = pgtypes::find_abbreviation(name);
    return find_iana_zone(context, abbreviation == nullptr ? name : abbreviation->zone);
}

class SessionZones final : public contract::TimeZones {
  public:
    explicit SessionZones(ClientContext& context) : context_(context) {}

    ZonePtr find(std::string_view name) override {
        try {
            return find_iana_zone(context_, name);
        } catch (const std::exception&) {
            return nullptr;
        }
    }
    void use(const std::string& name) override { set_zone(context_, Value(name)); }

  private:
    ClientContext& context_;
};

}  // namespace

ZonePtr zone_of(ClientContext& context) {
    const ZonePtr zone = cached_zone(context, zone_setting(context));
    // The default comes from the environment, and need not be a known name.
    return zone ? zone : std::make_shared<IcuZone>(context);
}

std::unique_ptr<contract::TimeZones> session_zones(ClientContext& context) {
    return std::make_unique<SessionZones>(context);
}

contract::TimeZone& ZoneLookup::session() {
    if (!session_) session_ = zone_of(context_);
    return *session_;
}

contract::TimeZone* ZoneLookup::find(std::string_view name) {
    if (name != last_name_) {
        last_ = find_any_zone(context_, name);
        last_name_ = name;
    }
    return last_.get();
}

contract::TimeZone& ZoneLookup::named(std::string_view name) {
    if (contract::TimeZone* const zone = find(name)) return *zone;
    raise(sqlstate::kInvalidParameterValue,
          "time zone " + builtins::cited(name) + " not recognized",
          "pg_timezone_names and pg_timezone_abbrevs list the known ones.");
}

std::int64_t ZoneLookup::now_us() const {
    return context_.transaction.HasActiveTransaction()
               ? duckdb::MetaTransaction::Get(context_).start_timestamp.value
               : duckdb::Timestamp::GetCurrentTimestamp().value;
}

std::int32_t ZoneLookup::current_offset_s(contract::TimeZone& zone) const {
    return zone.offset_s(now_us());
}

std::int64_t checked_timestamp(std::int64_t micros) {
    if (micros < pgtypes::kJulianEpochDays * pgtypes::kDayUs && is_finite_time(micros))
        raise(sqlstate::kDatetimeFieldOverflow, "timestamp out of range");
    return micros;
}

std::int64_t to_local(contract::TimeZone& zone, std::int64_t utc_us) {
    if (!is_finite_time(utc_us)) return utc_us;
    return value_or_raise(builtins::add_micros(utc_us, zone.offset_s(utc_us) * pgtypes::kSecondUs));
}

std::int64_t to_utc(contract::TimeZone& zone, std::int64_t local_us) {
    if (!is_finite_time(local_us)) return local_us;
    const std::int32_t offset_s = pgtypes::offset_at_local(
        zone, std::clamp(local_us, -builtins::kTimestampMax, builtins::kTimestampMax));
    return value_or_raise(builtins::add_micros(local_us, -offset_s * pgtypes::kSecondUs));
}

}  // namespace dlog::duck
