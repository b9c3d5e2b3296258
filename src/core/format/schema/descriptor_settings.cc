#include "schema/descriptor_settings.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/split.h"
#include "base/trim.h"
#include "protocol/types.h"
#include "schema/authors.h"
#include "schema/dependencies.h"
#include "schema/kind.h"
#include "schema/lease_table.h"
#include "schema/object.h"

namespace dlog::schema {

namespace {

using Parsed = std::expected<void, std::string>;
using Names = std::span<const std::string_view>;
using Text = std::string_view;

constexpr Text kBooleans[] = {"false", "true"};
constexpr Text kRejections[] = {"keep", "reject"};
constexpr Text kFormats[] = {"plain", "debezium"};

template <class Member, class Value>
Parsed assign(Member& member, std::expected<Value, std::string> parsed) {
    if (!parsed) return std::unexpected(std::move(parsed).error());
    member = *std::move(parsed);
    return {};
}

template <class Value>
Parsed assign_optional(std::optional<Value>& member, Text text,
                       std::expected<Value, std::string> (*parse)(Text)) {
    member.reset();
    return trim(text).empty() ? Parsed() : assign(member, parse(text));
}

template <class Enum>
Parsed assign_name(std::optional<Enum>& member, Text text, Names names) {
    member.reset();
    // That is the described default of the settings `debezium.*`.
    if (trim(text).empty() || trim(text) == "unknown") return {};
    const auto found = std::ranges::find(names, lower_ascii(trim(text)));
    if (found == names.end()) return std::unexpected("it must be one of " + joined(names, ", "));
    member = static_cast<Enum>(found - names.begin());
    return {};
}

Parsed assign_flag(bool& member, Text text, Names names) {
    std::optional<bool> flag;
    DLOG_TRY(assign_name(flag, text, names));
    member = flag.value_or(false);
    return {};
}

template <class Enum>
std::string name_of(std::optional<Enum> value, Names names) {
    return value ? std::string(names[static_cast<std::size_t>(*value)]) : std::string();
}

Parsed assign_clustering(Descriptor& to, Text text) {
    to.clustering.clear();
    for (const Text name : split_at(text, ','))
        if (!trim(name).empty()) to.clustering.emplace_back(trim(name));
    return {};
}

Parsed assign_indexes(Descriptor& to, Text text) {
    DLOG_TRY(check_indexes(text));
    return assign(to.indexes, parse_indexes(text));
}

Parsed assign_object(Descriptor& to, Text text) {
    if (!text.empty() && object_kind(text).empty())
        return std::unexpected("it must begin with database, schema, enum, domain or function");
    to.object = text;
    return {};
}

Parsed assign_text(std::string& member, Text text) {
    member = text;
    return {};
}

struct Setting {
    Text name;
    Parsed (*parse)(Descriptor&, Text);
    std::string (*print)(const Descriptor&);
};

using To = Descriptor&;
using From = const Descriptor&;

constexpr Setting kDescriptorSettings[] = {
    {kKindSetting, [](To to, Text text) { return assign_name(to.declared_kind, text, kKindNames); },
     [](From from) { return name_of(from.declared_kind, kKindNames); }},
    {kModelSetting,
     [](To to, Text text) { return assign_name(to.declared_model, text, kModelNames); },
     [](From from) { return name_of(from.declared_model, kModelNames); }},
    {kValidationSetting,
     [](To to, Text text) { return assign_name(to.declared_validation, text, kBooleans); },
     [](From from) { return name_of(from.declared_validation, kBooleans); }},
    {kUndeclaredMembersSetting,
     [](To to, Text text) { return assign_name(to.declared_rejection, text, kRejections); },
     [](From from) { return name_of(from.declared_rejection, kRejections); }},
    {kSetting, [](To to, Text text) { return assign(to.schema, parse_schema(text)); },
     [](From from) { return schema_text(from.schema); }},
    {kConstraintsSetting,
     [](To to, Text text) { return assign(to.constraints, parse_constraints(text)); },
     [](From from) { return constraints_text(from.constraints); }},
    {kIndexesSetting, assign_indexes, [](From from) { return indexes_text(from.indexes); }},
    {kCommentsSetting, [](To to, Text text) { return assign(to.comments, parse_comments(text)); },
     [](From from) { return comments_text(from.comments); }},
    {kClusteringSetting, assign_clustering, [](From from) { return joined(from.clustering, ","); }},
    {"format",
     [](To to, Text text) { return assign_flag(to.conversion.has_events, text, kFormats); },
     [](From from) { return std::string(from.conversion.has_events ? "debezium" : ""); }},
    {"key.format", [](To to, Text text) { return assign_text(to.conversion.key_format, text); },
     [](From from) { return from.conversion.key_format; }},
    {"debezium.time.unit",
     [](To to, Text text) { return assign_name(to.conversion.time_unit, text, kTimeUnitNames); },
     [](From from) { return name_of(from.conversion.time_unit, kTimeUnitNames); }},
    {"debezium.decimals",
     [](To to, Text text) { return assign_name(to.conversion.decimals, text, kDecimalsNames); },
     [](From from) { return name_of(from.conversion.decimals, kDecimalsNames); }},
    {kLeaseTableSetting,
     [](To to, Text text) { return assign_flag(to.holds_leases, text, kBooleans); },
     [](From from) { return std::string(from.holds_leases ? "true" : ""); }},
    {kViewSetting, [](To to, Text text) { return assign_text(to.view, text); },
     [](From from) { return from.view; }},
    {kViewColumnsSetting,
     [](To to, Text text) { return assign(to.view_columns, parse_view_columns(text)); },
     [](From from) { return view_columns_text(from.view_columns); }},
    {kLiveQuerySetting, [](To to, Text text) { return assign_text(to.live.query, text); },
     [](From from) { return from.live.query; }},
    {kLiveInputsSetting,
     [](To to, Text text) {
         to.live.inputs = parse_inputs(text);
         return Parsed();
     },
     [](From from) { return inputs_text(from.live.inputs); }},
    {kLiveOwnerSetting, [](To to, Text text) { return assign_text(to.live.owner, text); },
     [](From from) { return from.live.owner; }},
    {kSequenceSetting,
     [](To to, Text text) { return assign_optional(to.sequence, text, parse_sequence); },
     [](From from) { return from.sequence ? sequence_text(*from.sequence) : ""; }},
    {kExternalSetting,
     [](To to, Text text) { return assign_optional(to.external, text, parse_external); },
     [](From from) { return from.external ? external_text(*from.external) : ""; }},
    {kObjectSetting, assign_object, [](From from) { return from.object; }},
    {kPipelineSetting,
     [](To to, Text text) { return assign_optional(to.pipeline, text, parse_pipeline); },
     [](From from) { return from.pipeline ? pipeline_text(*from.pipeline) : ""; }},
    {kPipelineOwnerSetting, [](To to, Text text) { return assign_text(to.pipeline_owner, text); },
     [](From from) { return from.pipeline_owner; }},
    {kAuthorsSetting, [](To to, Text text) { return assign_text(to.authors, text); },
     [](From from) { return from.authors; }},
    {kDependenciesSetting,
     [](To to, Text text) { return assign(to.dependencies, parse_dependencies(text)); },
     [](From from) { return dependencies_text(from.dependencies); }},
};

const Setting* find_descriptor_setting(Text name) {
    const auto* const found = std::ranges::find(kDescriptorSettings, name, &Setting::name);
    return found == std::end(kDescriptorSettings) ? nullptr : found;
}

}  // namespace

bool is_descriptor_setting(std::string_view name) {
    return find_descriptor_setting(name) != nullptr;
}

Parsed set_setting(Descriptor& descriptor, std::string_view name, std::string_view value) {
    const Setting* const setting = find_descriptor_setting(name);
    DLOG_ASSERT(setting != nullptr, name);
    // A backup has only the text, and DescribeConfigs has a limit for it.
    Descriptor given;
    DLOG_TRY(setting->parse(given, value));
    const std::string text = setting->print(given);
    if (std::ssize(text) > protocol::kStringSizeMax)
        return std::unexpected("its canonical form is longer than 32767 bytes");
    if (text != value) {
        Descriptor restored;
        if (!setting->parse(restored, text) || restored != given)
            return std::unexpected("it has no canonical form: check its quotes and brackets");
    }
    return setting->parse(descriptor, value);
}

std::string setting_text(const Descriptor& descriptor, std::string_view name) {
    const Setting* const setting = find_descriptor_setting(name);
    DLOG_ASSERT(setting != nullptr, name);
    return setting->print(descriptor);
}

Settings settings_of(const Descriptor& descriptor) {
    Settings settings;
    for (const Setting& setting : kDescriptorSettings)
        if (std::string text = setting.print(descriptor); !text.empty())
            settings.emplace(setting.name, std::move(text));
    return settings;
}

Descriptor descriptor_of(const Settings& settings) {
    Descriptor descriptor;
    for (const auto& [name, value] : settings)
        if (const Setting* const setting = find_descriptor_setting(name))
            (void)setting->parse(descriptor, value);
    return descriptor;
}

std::string view_columns_text(const ViewColumns& view) {
    if (view.query_sha256.empty()) return {};
    std::vector<Comment> lines = {{"query", "sha256", view.query_sha256}};
    for (const Column& column : view.columns) {
        lines.push_back({"type", column.name, column.type});
        if (!column.member_clause.empty())
            lines.push_back({"member", column.name, column.member()});
    }
    return comments_text(lines);
}

std::expected<ViewColumns, std::string> parse_view_columns(std::string_view text) {
    DLOG_TRY_ASSIGN(const std::vector<Comment> lines, parse_comments(text));
    ViewColumns view;
    for (const auto& [kind, name, value] : lines) {
        if (kind == "query")
            view.query_sha256 = value;
        else if (kind == "member" && !view.columns.empty())
            view.columns.back().set_member(value);
        else
            view.columns.push_back({name, value});
    }
    return view;
}

}  // namespace dlog::schema
