#include "metadata/authors.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "access/caller_text.h"
#include "access/tenant.h"
#include "base/lookup.h"
#include "metadata/state.h"
#include "schema/authors.h"
#include "schema/columns.h"
#include "schema/external.h"
#include "schema/object.h"

namespace dlog::metadata {
namespace {

constexpr std::size_t kAuthorsBytesMax = 32'767;

std::set<std::string> sql_definitions(const ConfigMap& topic) {
    std::set<std::string> definitions = {
        std::string(value_or_empty(topic, "view")),
        std::string(value_or_empty(topic, schema::kExternalSetting))};
    if (const auto columns = schema::parse_columns(value_or_empty(topic, schema::kSetting)))
        for (const schema::Column& column : *columns) definitions.insert(column.default_value);
    const std::string_view object = value_or_empty(topic, schema::kObjectSetting);
    if (object.starts_with("function ") || object.starts_with("domain "))
        definitions.emplace(object);
    definitions.erase("");
    return definitions;
}

bool is_external_location(const ConfigMap& topic, std::string_view definition) {
    if (definition != value_or_empty(topic, schema::kExternalSetting)) return false;
    const auto external = schema::parse_external(definition);
    return external && external->kind == schema::External::Kind::kLocation;
}

std::string_view principal_in(std::string_view user) {
    return user.substr(0, user.find(' '));
}

/// Returns the authors to record for a stored SQL definition that `writer` submits and attributes
/// to `named`.
schema::Authors written_by(const Author& writer, schema::Authors named) {
    if (writer.is_super && !named.empty()) return named;
    if (!writer.may_add_others) {
        const auto is_other = [&](const std::string& user) {
            return principal_in(user) != principal_in(writer.user);
        };
        if (std::ranges::any_of(named, is_other)) return {std::string(schema::kUnknownAuthor)};
        named.clear();
    }
    if (!writer.user.empty()) named.insert(writer.user);
    return named;
}

}  // namespace

bool Author::is_operator() const {
    const std::string name = principal();
    return is_super || (!name.empty() && access::tenant_of_principal(name).empty());
}

std::string Author::principal() const {
    const auto caller = access::parse_caller(user);
    // Otherwise anonymous clients would own the topics that were created before the first ACL.
    if (!caller || (caller->is_owner && caller->principal.is_anonymous())) return {};
    return caller->principal.text();
}

std::expected<void, std::string> record_authors(const Author& author, const ConfigMap& present,
                                                ConfigMap& next) {
    const std::string name(schema::kAuthorsSetting);
    const std::string_view stored = value_or_empty(present, name);
    const std::string_view given = value_or_empty(next, name);
    auto kept = next.contains(name) ? sql_definitions(present) : std::set<std::string>();
    // An external definition lends its author's privileges, so it must not inherit the author of a
    // default with the same text.
    const std::string external(value_or_empty(next, schema::kExternalSetting));
    if (external != value_or_empty(present, schema::kExternalSetting)) kept.erase(external);
    const schema::AuthorList before(stored);
    const schema::AuthorList requested(given == stored ? "" : given);

    schema::AuthorList list;
    for (const std::string& sql : sql_definitions(next)) {
        const schema::Authors named = requested.of(sql);
        const schema::Authors known = before.of(sql);
        const bool is_unchanged = kept.contains(sql) && (named.empty() || named == known);
        // The copy of a location is accepted, but works only if all its authors are super users.
        if (!is_unchanged && named.empty() && !author.is_super && is_external_location(next, sql))
            return std::unexpected("Only a super user can define an external location.");
        list.add(sql, is_unchanged ? known : written_by(author, named));
    }
    std::string text = list.text();
    if (text.size() > kAuthorsBytesMax)
        return std::unexpected(
            "Configuration sql.authors would exceed 32767 bytes: the topic has too many column "
            "defaults, or their authors are in too many groups.");
    next.erase(name);
    if (!text.empty()) next[name] = std::move(text);
    return {};
}

std::string authors_of_copy(const ConfigMap& topic) {
    schema::AuthorList list(value_or_empty(topic, schema::kAuthorsSetting));
    for (const std::string& sql : sql_definitions(topic)) list.complete(sql);
    // Unlike a view, this definition lends its author's privileges to others, and the source of a
    // copy can name any author.
    if (const auto external = topic.find(schema::kExternalSetting); external != topic.end())
        list.add(external->second, {std::string(schema::kUnknownAuthor)});
    return list.text();
}

}  // namespace dlog::metadata
