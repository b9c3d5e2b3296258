#include "backend/session_client.h"

#include <array>
#include <cmath>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "pgtypes/calendar.h"
#include "pgtypes/fields.h"
#include "pgtypes/time_input.h"
#include "pgtypes/zones.h"
#include "wire/report.h"

namespace dlog::backend {

namespace {

constexpr std::string_view kTimeZone = "timezone";
/// A statement's notices beyond this limit are dropped.
constexpr std::size_t kNoticesMax = 1'000;
constexpr std::int32_t kHourS = 3'600;

/// The engine has fixed-offset zones only for whole hours. Other offsets (in minutes) map to a
/// named zone that has used the offset all year round since 1987.
constexpr std::array<std::pair<std::int32_t, std::string_view>, 6> kPlaces = {{
    {-570, "Pacific/Marquesas"},
    {270, "Asia/Kabul"},
    {330, "Asia/Kolkata"},
    {345, "Asia/Kathmandu"},
    {390, "Asia/Yangon"},
    {570, "Australia/Darwin"},
}};

/// Returns nothing if the engine has no zone with this offset.
std::optional<std::string> engine_zone_at(std::int32_t offset_s) {
    if (offset_s == 0) return "UTC";
    if (offset_s % kHourS == 0 && offset_s >= -12 * kHourS && offset_s <= 14 * kHourS) {
        return (offset_s > 0 ? "Etc/GMT-" : "Etc/GMT+") +
               std::to_string(std::abs(offset_s) / kHourS);
    }
    for (const auto& [minutes, place] : kPlaces) {
        if (minutes * 60 == offset_s) return std::string(place);
    }
    return std::nullopt;
}

/// Parses a number of hours or "INTERVAL '+02:00'". Positive offsets are east of UTC.
std::optional<std::int32_t> plain_offset_s(std::string_view value) {
    constexpr std::string_view kInterval = "interval";
    std::optional<double> hours = pgtypes::number_in<double>(value);
    if (equal_ignoring_case(value.substr(0, kInterval.size()), kInterval)) {
        const auto interval = pgtypes::parse_interval(trim(value.substr(kInterval.size()), " '"));
        if (!interval || interval->months != 0 || interval->days != 0) return std::nullopt;
        hours = static_cast<double>(interval->time_us) / pgtypes::kHourUs;
    }
    if (!hours || !(std::abs(*hours) <= 24)) return std::nullopt;
    return static_cast<std::int32_t>(std::lround(*hours * kHourS));
}

/// Returns PostgreSQL's name for a fixed offset, such as "<+02>-02".
std::string posix_name(std::int32_t offset_s) {
    char text[pgtypes::kPrintedBytesMax];
    const std::string east(text, pgtypes::print_offset(text, offset_s));
    return '<' + east + (offset_s < 0 ? ">+" : ">-") + east.substr(1);
}

/// PostgreSQL reports SQLSTATE classes 01 and 25 (invalid transaction state) as warnings.
bool is_warning(const contract::Error& notice) {
    return notice.sqlstate.starts_with("01") || notice.sqlstate.starts_with("25");
}

}  // namespace

contract::Result<SessionClient::Zone> SessionClient::find_zone(std::string_view value) const {
    if (equal_ignoring_case(value, last_zone_.shown)) return last_zone_;
    if (equal_ignoring_case(value, "utc")) return Zone{"UTC", "UTC", nullptr};
    contract::Error invalid{
        .sqlstate = sqlstate::kInvalidParameterValue,
        .message = "invalid value for parameter \"TimeZone\": \"" + std::string(value) + '"'};
    const auto plain = plain_offset_s(value);
    if (const auto offset_s = plain ? plain : pgtypes::posix_offset_s(value)) {
        const std::string name = plain ? posix_name(*plain) : upper_ascii(value);
        if (auto in_engine = engine_zone_at(*offset_s)) {
            return Zone{name, *std::move(in_engine),
                        std::make_shared<pgtypes::FixedZone>(name, *offset_s)};
        }
        invalid.hint = "No zone has this offset all year. Use a zone name such as Asia/Tehran.";
    } else if (const auto rules = zones_ == nullptr ? nullptr : zones_->find(value)) {
        return Zone{rules->name(), rules->name(), rules};
    }
    return unexpected(std::move(invalid));
}

std::optional<std::string> SessionClient::setting(std::string_view name) {
    const std::lock_guard lock(mutex_);
    return settings_.find(name);
}

contract::Result<std::string> SessionClient::set(std::string_view name, std::string_view value,
                                                 bool is_local) {
    const std::lock_guard lock(mutex_);
    if (equal_ignoring_case(name, kTimeZone)) {
        DLOG_TRY_ASSIGN(last_zone_, find_zone(value));
        value = last_zone_.shown;
    }
    DLOG_TRY(settings_.set(name, value, is_local));
    return *settings_.find(name);
}

SessionClient::Done SessionClient::reset(std::string_view name, bool is_local) {
    const std::lock_guard lock(mutex_);
    return settings_.set(name, std::nullopt, is_local);
}

std::vector<contract::Setting> SessionClient::settings() {
    const std::lock_guard lock(mutex_);
    return settings_.rows();
}

void SessionClient::notice(contract::Error notice) {
    const std::lock_guard lock(mutex_);
    const std::string least = *settings_.find("client_min_messages");
    const bool is_wanted = least != "error" && least != "fatal" && least != "panic" &&
                           (least != "warning" || is_warning(notice));
    if (is_wanted && notices_.size() < kNoticesMax) notices_.push_back(std::move(notice));
}

SessionClient::Done SessionClient::start(const wire::StartupParameters& parameters,
                                         std::int32_t process_id) {
    process_id_ = process_id;
    DLOG_TRY(settings_.start(parameters));
    // The listener has validated everything but the time zone, because only the engine knows zone
    // names.
    if (const std::string zone = *settings_.find(kTimeZone); zone != "UTC") {
        DLOG_TRY(set(kTimeZone, zone, false));
        settings_.remember();
    }
    return {};
}

void SessionClient::reset_all() {
    const std::lock_guard lock(mutex_);
    settings_.reset_all();
}

void SessionClient::begin_transaction() {
    const std::lock_guard lock(mutex_);
    settings_.begin_transaction();
}

void SessionClient::end_transaction(bool is_committed) {
    const std::lock_guard lock(mutex_);
    settings_.end_transaction(is_committed);
}

wire::Settings::Changes SessionClient::changes() {
    const std::lock_guard lock(mutex_);
    return settings_.changes();
}

wire::Settings::Changes::Values SessionClient::reset_values() {
    const std::lock_guard lock(mutex_);
    return settings_.reset_values();
}

void SessionClient::restore(wire::Settings::Changes changes) {
    const std::lock_guard lock(mutex_);
    settings_.restore(std::move(changes));
}

Duration SessionClient::statement_timeout() {
    const std::lock_guard lock(mutex_);
    return settings_.timeout("statement_timeout");
}

Duration SessionClient::idle_timeout(bool is_in_transaction) {
    const std::lock_guard lock(mutex_);
    return settings_.timeout(is_in_transaction ? "idle_in_transaction_session_timeout"
                                               : "idle_session_timeout");
}

bool SessionClient::has_changed() {
    const std::lock_guard lock(mutex_);
    return settings_.version() != followed_version_;
}

void SessionClient::follow() {
    const std::lock_guard lock(mutex_);
    followed_version_ = settings_.version();
    style_.set_date_style(*settings_.find("datestyle"));
    style_.set_interval_style(*settings_.find("intervalstyle"));
    style_.escapes_bytes = settings_.find("bytea_output") == "escape";
    style_.extra_float_digits = *pgtypes::number_in<int>(*settings_.find("extra_float_digits"));
    style_.encoding = *pgtypes::encoding_named(*settings_.find("client_encoding"));
    const std::string name = *settings_.find(kTimeZone);
    if (name == followed_zone_) return;
    const auto zone = find_zone(name);
    if (!zone) return;
    followed_zone_ = name;
    style_.zone = zone->rules;
    if (zones_ != nullptr) zones_->use(zone->in_engine);
}

void SessionClient::report(wire::Output& output) {
    const std::lock_guard lock(mutex_);
    for (const contract::Error& notice : notices_) {
        const auto severity =
            is_warning(notice) ? wire::Severity::kWarning : wire::Severity::kNotice;
        wire::write_report(output, severity, notice, style_.encoding);
    }
    notices_.clear();
    settings_.report(output);
}

}  // namespace dlog::backend
