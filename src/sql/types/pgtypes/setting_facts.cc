#include "pgtypes/setting_facts.h"

#include <algorithm>
#include <iterator>

#include "base/ascii.h"
#include "pgtypes/fields.h"

namespace dlog::pgtypes {

namespace {

constexpr SettingInfo kSettings[] = {
#include "pgtypes/setting_facts.inc"
};

/// `pg_settings` does not list these. They are not PostgreSQL's own, or are obsolete ones that it
/// still accepts from old dumps and drivers.
constexpr SettingInfo kAddedSettings[] = {
    {"default_with_oids", "bool", "user", "off", "", "", "", "", ""},
    {"ssl_renegotiation_limit", "integer", "user", "0", "", "0", "0", "", ""},
    {"time_travel_by", "enum", "user", "commit_time", "", "", "", "commit_time,record_time", ""},
    {"hnsw.ef_search", "integer", "user", "40", "", "1", "1000", "", ""},
};

constexpr bool is_before(std::string_view one, std::string_view other) {
    return std::ranges::lexicographical_compare(
        one, other, [](char a, char b) { return lower_ascii(a) < lower_ascii(b); });
}
static_assert(std::ranges::is_sorted(kSettings, is_before, &SettingInfo::name));

}  // namespace

contract::Setting SettingInfo::row() const {
    contract::Setting row{.name = std::string(name),
                          .value = std::string(value),
                          .unit = std::string(unit),
                          .category = std::string(category),
                          .context = std::string(context),
                          .type = std::string(type),
                          .source = "default",
                          .least = std::string(least),
                          .most = std::string(most),
                          .boot_value = std::string(value),
                          .reset_value = std::string(value)};
    for (Scanner list(choices); !list.at_end(); list.take(',')) {
        row.choices.emplace_back(list.take_while([](char c) { return c != ','; }));
    }
    return row;
}

std::span<const SettingInfo> all_settings() {
    return kSettings;
}

const SettingInfo* find_setting(std::string_view name) {
    for (const SettingInfo& added : kAddedSettings)
        if (equal_ignoring_case(name, added.name)) return &added;
    const auto* const found =
        std::ranges::lower_bound(kSettings, name, is_before, &SettingInfo::name);
    return found != std::end(kSettings) && equal_ignoring_case(found->name, name) ? found : nullptr;
}

}  // namespace dlog::pgtypes
