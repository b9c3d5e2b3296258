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
#include "schema/dependencies.h"
#include "schema/external.h"
#include "schema/object.h"

namespace dlog::metadata {
namespace {

constexpr std::size_t kAuthorsBytesMax = 32'767;

std::string external_of(const schema::Descriptor& topic) {
    return topic.external ? schema::external_text(*topic.external) : "";
}

std::set<std::string> sql_definitions(const schema::Descriptor& topic) {
    std::set<std::string> definitions = {topic.view, external_of(topic)};
    for (const schema::Column& column : topic.schema.columns)
        definitions.insert(column.default_value);
    if (topic.object.starts_with("function ") || topic.object.starts_with("domain "))
        definitions.insert(topic.object);
    definitions.erase("");
    return definitions;
}

bool is_external_location(const schema::Descriptor& topic, std::string_view definition) {
    return topic.external && topic.external->kind == schema::External::Kind::kLocation &&
           definition == external_of(topic);
}

/// Other dependencies, or other names for a view's columns, give the same SQL another meaning.
bool binds_alike(const schema::Descriptor& one, const schema::Descriptor& other) {
    const auto is_same = [](const schema::Column& left, const schema::Column& right) {
        return left.name == right.name && left.member() == right.member();
    };
    return one.dependencies == other.dependencies &&
           std::ranges::equal(one.view_columns.columns, other.view_columns.columns, is_same);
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

std::expected<void, std::string> record_authors(const Author& author,
                                                const schema::Descriptor& present,
                                                schema::Descriptor& next, bool takes_over) {
    const std::string_view stored = present.authors;
    const std::string_view given = next.authors;
    auto kept = takes_over ? std::set<std::string>() : sql_definitions(present);
    // An external definition lends its author's privileges, so it must not inherit the author of a
    // default with the same text.
    if (next.external != present.external) kept.erase(external_of(next));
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
        if (is_unchanged && !author.is_super && sql == schema::sql_of(next) &&
            !binds_alike(present, next))
            list.add(sql, written_by(author, {}));
    }
    std::string text = list.text();
    if (text.size() > kAuthorsBytesMax)
        return std::unexpected(
            "Configuration sql.authors would exceed 32767 bytes: the topic has too many column "
            "defaults, or their authors are in too many groups.");
    next.authors = std::move(text);
    return {};
}

std::string authors_of_copy(const schema::Descriptor& topic) {
    schema::AuthorList list(topic.authors);
    for (const std::string& sql : sql_definitions(topic)) list.complete(sql);
    // Unlike a view, this definition lends its author's privileges to others, and the source of a
    // copy can name any author.
    if (topic.external) list.add(external_of(topic), {std::string(schema::kUnknownAuthor)});
    return list.text();
}

}  // namespace dlog::metadata
