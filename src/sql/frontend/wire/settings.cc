#include "wire/settings.h"

#include <array>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "pgtypes/fields.h"
#include "pgtypes/setting_facts.h"
#include "wire/output.h"
#include "wire/setting_values.h"
#include "wire/startup_options.h"

namespace dlog::wire {

using pgtypes::SettingInfo;

namespace {

constexpr std::string_view kIsolationKey = "transaction_isolation";
/// Large enough for a token's claims, which some applications store in a setting.
constexpr std::size_t kValueBytesMax = 8 << 10;
constexpr std::size_t kNameBytesMax = 200;
constexpr std::size_t kOwnSettingsMax = 500;

/// Changes to these settings are reported to the client with ParameterStatus (chapter 55.2.7).
constexpr std::array<std::string_view, 12> kReported = {"application_name",
                                                        "client_encoding",
                                                        "DateStyle",
                                                        "default_transaction_read_only",
                                                        "in_hot_standby",
                                                        "integer_datetimes",
                                                        "IntervalStyle",
                                                        "is_superuser",
                                                        "server_encoding",
                                                        "server_version",
                                                        "standard_conforming_strings",
                                                        "TimeZone"};

bool is_own_name(std::string_view name) {
    return name.contains('.') && !name.starts_with('.') && !name.ends_with('.') &&
           name.size() <= kNameBytesMax;
}

contract::Result<void> check_context(const SettingInfo& setting) {
    if (setting.context == "user" || setting.context == "superuser") return {};
    return contract::fail(sqlstate::kCantChangeRuntimeParam,
                          "parameter \"" + std::string(setting.name) + "\" cannot be changed");
}

}  // namespace

contract::Error no_such_setting(std::string_view name) {
    return {.sqlstate = sqlstate::kUndefinedObject,
            .message = "unrecognized configuration parameter \"" + std::string(name) + '"'};
}

const std::string* Settings::given(std::string_view key) const {
    for (const auto* const values : {&changes_.of_transaction, &changes_.of_session, &at_start_}) {
        if (const auto found = values->find(key); found != values->end()) return &found->second;
    }
    // A transaction uses the session's defaults unless it sets its own modes.
    if (isolation_at_begin_ && key == kIsolationKey) return &*isolation_at_begin_;
    return key.starts_with("transaction_") ? given("default_" + std::string(key)) : nullptr;
}

std::optional<std::string> Settings::find(std::string_view name) const {
    const std::string* const value = given(lower_ascii(name));
    if (const SettingInfo* const setting = pgtypes::find_setting(name)) {
        return shown_value(*setting, value != nullptr ? *value : setting->value);
    }
    return value == nullptr ? std::nullopt : std::optional(*value);
}

void Settings::will_change() {
    if (!before_) before_ = changes_;
    ++version_;
}

contract::Result<void> Settings::set(std::string_view name, std::optional<std::string_view> value,
                                     bool is_local) {
    const std::string key = lower_ascii(name);
    const SettingInfo* const setting = pgtypes::find_setting(name);
    if (setting == nullptr && !is_own_name(name)) return unexpected(no_such_setting(name));
    if (value && value->size() > kValueBytesMax) {
        return contract::fail(sqlstate::kInvalidParameterValue, "the setting's value is too long",
                              "Use at most 8192 bytes.");
    }
    std::string checked(value.value_or(setting != nullptr ? setting->value : ""));
    if (setting != nullptr) {
        DLOG_TRY(check_context(*setting));
        DLOG_TRY_ASSIGN(checked, checked_value(*setting, checked, *find(key)));
    } else if (!at_start_.contains(key)) {
        if (at_start_.size() >= kOwnSettingsMax) {
            return contract::fail(sqlstate::kProgramLimitExceeded,
                                  "this session has too many settings");
        }
        // As in PostgreSQL, a custom setting stays defined, but empty, after the change is undone.
        at_start_.emplace(key, "");
    }
    if (!value && at_start_.contains(key)) checked = at_start_[key];
    will_change();
    changes_.of_transaction.erase(key);
    if (!value && !is_local) {
        changes_.of_session.erase(key);
    } else {
        (is_local ? changes_.of_transaction : changes_.of_session)[key] = std::move(checked);
    }
    return {};
}

void Settings::reset_all() {
    restore({});
}

void Settings::restore(Changes changes) {
    will_change();
    changes_ = std::move(changes);
}

void Settings::begin_transaction() {
    if (!isolation_at_begin_) isolation_at_begin_ = find(kIsolationKey);
}

void Settings::end_transaction(bool is_committed) {
    isolation_at_begin_.reset();
    if (!before_) return;
    if (!is_committed) changes_ = *std::move(before_);
    changes_.of_transaction.clear();
    before_.reset();
    ++version_;
}

std::vector<contract::Setting> Settings::rows() const {
    std::vector<contract::Setting> rows;
    for (const SettingInfo& setting : pgtypes::all_settings()) {
        if (setting.category.empty()) continue;
        contract::Setting& row = rows.emplace_back(setting.row());
        const std::string key = lower_ascii(setting.name);
        const std::string* const value = given(key);
        if (value == nullptr) continue;
        const auto first = at_start_.find(key);
        if (first != at_start_.end()) row.reset_value = first->second;
        row.value = *value;
        row.source = first != at_start_.end() && value == &first->second ? "client" : "session";
    }
    return rows;
}

Duration Settings::timeout(std::string_view name) const {
    const std::string* const ms = given(name);
    return milliseconds(ms == nullptr ? 0 : pgtypes::number_in<std::int64_t>(*ms).value_or(0));
}

contract::Result<void> Settings::start(const StartupParameters& parameters) {
    for (const auto& [name, text] : parameters) {
        if (name != "options") continue;
        DLOG_TRY_ASSIGN(const auto options, parse_options(text));
        for (const auto& [option, value] : options) DLOG_TRY(set(option, value));
    }
    for (const auto& [name, value] : parameters) {
        if (name != "options" && name != "replication") DLOG_TRY(set(name, value));
    }
    remember();
    return {};
}

void Settings::remember() {
    for (auto& [key, value] : std::exchange(changes_, {}).of_session) {
        at_start_[key] = std::move(value);
    }
    before_.reset();
}

void Settings::report(Output& output) {
    if (std::exchange(reported_version_, version_) == version_) return;
    reported_.resize(kReported.size());
    for (std::size_t at = 0; at < kReported.size(); ++at) {
        const std::optional<std::string> value = find(kReported[at]);
        if (std::exchange(reported_[at], value) == value) continue;
        output.begin('S');
        output.c_string(kReported[at]);
        output.c_string(*value);
        output.end();
    }
}

}  // namespace dlog::wire
