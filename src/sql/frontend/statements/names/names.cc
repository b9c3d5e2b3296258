#include "statements/names/names.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/quotes.h"
#include "base/utf8.h"

namespace dlog::names {

std::string unescaped_name(std::string_view topic) {
    std::string name;
    for (std::size_t at = 0; (at = topic.find("_x")) != topic.npos;) {
        name += topic.substr(0, at);
        topic.remove_prefix(at);
        std::uint32_t code = 0;
        std::from_chars(topic.begin() + 2, topic.end(), code, 16);
        std::string character;
        append_utf8(character, code);
        const std::string escape = escaped_name(character);
        const bool is_escape = code != 0 && escape != character && topic.starts_with(escape);
        name += is_escape ? character : "_";
        topic.remove_prefix(is_escape ? escape.size() : 1);
    }
    return name.append(topic);
}

std::string escaped_name(std::string_view name) {
    std::string escaped;
    while (!name.empty()) {
        const auto [bytes, code] = take_character(name);
        if (code == kNoCharacter || is_alphanumeric(bytes[0]) || bytes.find_first_of("._-") == 0)
            escaped += bytes;
        else
            escaped += "_x" + upper_ascii(hex(code, code > 0xffff ? 6 : 4)) + '_';
    }
    return escaped;
}

std::string database_topic(std::string_view database) {
    return database.empty() ? "" : std::string(database) + "..";
}

std::string schema_topic(std::string_view database, std::string_view schema) {
    return database_topic(database) + (schema == kPublic ? "" : std::string(schema) + '.');
}

std::string topic_of(const Name& name) {
    return schema_topic(name.database, name.schema) +
           (name.is_verbatim ? name.object : escaped_name(name.object));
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
    name.object = unescaped_name(topic);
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
