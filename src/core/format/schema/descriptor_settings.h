/// The topic settings through which Kafka's tools, backups and mirrors see and change a descriptor.
/// Each is the text of one member.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "schema/descriptor.h"

namespace dlog::schema {

using Settings = std::map<std::string, std::string, std::less<>>;

inline constexpr std::string_view kModelSetting = "model";
inline constexpr std::string_view kViewSetting = "view";
inline constexpr std::string_view kViewColumnsSetting = "view.columns";
inline constexpr std::string_view kClusteringSetting = "clustering.columns";

[[nodiscard]] bool is_descriptor_setting(std::string_view name);

/// Parses a value into the setting's member. An empty value clears it. A value is rejected unless
/// `setting_text` would restore it. The error has no final period.
[[nodiscard]] std::expected<void, std::string> set_setting(Descriptor& descriptor,
                                                           std::string_view name,
                                                           std::string_view value);
/// Returns the canonical text, which is empty if the member is.
[[nodiscard]] std::string setting_text(const Descriptor& descriptor, std::string_view name);

/// Returns the settings that are not empty.
[[nodiscard]] Settings settings_of(const Descriptor& descriptor);
/// The inverse of `settings_of`. It ignores other settings, and invalid values.
[[nodiscard]] Descriptor descriptor_of(const Settings& settings);

/// The value of `view.columns`, such as `query sha256 '9f86...' type price 'DECIMAL(8,2)'`.
[[nodiscard]] std::string view_columns_text(const ViewColumns& view);
[[nodiscard]] std::expected<ViewColumns, std::string> parse_view_columns(std::string_view text);

}  // namespace dlog::schema
