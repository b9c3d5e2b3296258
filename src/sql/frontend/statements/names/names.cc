#include "statements/names/names.h"

#include <algorithm>
#include <array>

#include "base/ascii.h"
#include "base/quotes.h"

namespace dlog::names {

std::string database_topic(std::string_view database) {
    return database.empty() ? "" : std::string(database) + "..";
}

std::string schema_topic(std::string_view database, std::string_view schema) {
    return database_topic(database) + (schema == kPublic ? "" : std::string(schema) + '.');
}

std::string topic_of(const Name& name) {
    return schema_topic(name.database, name.schema) + name.object;
}

Name name_of(std::string_view topic, const HasNamespace& exists) {
    Name name;
    std::size_t dot = topic.find('.');
    if (dot != 0 && dot != topic.npos && topic.substr(dot).starts_with("..") &&
        exists(database_topic(topic.substr(0, dot)))) {
        name.database = topic.substr(0, dot);
        topic.remove_prefix(dot + 2);
        dot = topic.find('.');
    }
    if (dot != 0 && dot != topic.npos && !topic.substr(dot).starts_with("..") &&
        topic.substr(0, dot) != kPublic &&
        exists(schema_topic(name.database, topic.substr(0, dot)))) {
        name.schema = topic.substr(0, dot);
        topic.remove_prefix(dot + 1);
    }
    name.object = topic;
    return name;
}

bool is_system_schema(std::string_view schema) {
    constexpr std::array<std::string_view, 7> kSchemas = {
        "pg_catalog", "information_schema", "pg_temp", "pg_temp_1", "pg_toast", "temp", "system"};
    return std::ranges::any_of(kSchemas,
                               [&](auto known) { return equal_ignoring_case(schema, known); });
}

contract::Result<void> check_namespace_name(std::string_view kind, std::string_view name) {
    constexpr std::size_t kBytesMax = 63;
    const auto is_allowed = [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
               c == '_' || c == '-';
    };
    if (!name.empty() && name.size() <= kBytesMax && std::ranges::all_of(name, is_allowed))
        return {};
    return contract::fail(
        sqlstate::kInvalidName,
        "invalid " + std::string(kind) + " name " + in_quotes(name.substr(0, 100), '"'),
        "It becomes part of topic names. Use 1 to 63 ASCII letters, digits, \"_\" and \"-\".");
}

}  // namespace dlog::names
