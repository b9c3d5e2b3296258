#include "supervisor/requests/hidden_dependents.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "access/tenant.h"
#include "base/ascii.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "schema/authors.h"
#include "schema/columns.h"
#include "schema/namespaces.h"
#include "schema/object.h"
#include "schema/user_types.h"
#include "statements/names/scope.h"

namespace dlog::supervisor {
namespace {

std::optional<std::string> new_setting(const metadata::TopicChange& change, std::string_view name) {
    for (const auto& setting : change.settings)
        if (setting.name == name) return setting.value;
    return std::nullopt;
}

/// Returns the old and the new names of the renamed columns.
std::vector<std::string> renamed_columns(const node::TopicView& topic,
                                         const metadata::TopicChange& change) {
    std::vector<std::string> names;
    const auto next = new_setting(change, schema::kSetting);
    if (!next) return names;
    std::map<std::string, std::string> by_member;
    for (const schema::Column& column : topic.descriptor().schema.columns)
        by_member.emplace(column.member(), column.name);
    for (const schema::Column& column :
         schema::parse_columns(*next).value_or(std::vector<schema::Column>()))
        if (const auto old = by_member.find(column.member());
            old != by_member.end() && old->second != column.name)
            names.insert(names.end(), {lower_ascii(old->second), lower_ascii(column.name)});
    std::ranges::sort(names);
    return names;
}

bool names_any(std::string_view sql, const std::vector<std::string>& sorted_names) {
    return std::ranges::any_of(identifiers_in(sql, true), [&](const std::string& name) {
        return std::ranges::binary_search(sorted_names, name);
    });
}

/// The node does not parse SQL, so any word or string that spells the name counts.
bool may_refer_to(std::string_view sql, const std::string& name) {
    return std::ranges::any_of(identifiers_in(sql, true), [&](const std::string& word) {
        const auto parts = names::parse_name(word);
        return equal_ignoring_case(word, name) ||
               (!parts.empty() && equal_ignoring_case(parts.back(), name));
    });
}

bool has_copy_of_type(const node::TopicView& other, const std::string& type) {
    const auto is_it = [&](const auto& found) { return found && found->name == type; };
    const auto domain = schema::parse_user_type(other.topic->name, other.descriptor().object);
    if (domain) return is_it(schema::enum_of(domain->base));
    return std::ranges::any_of(
        other.descriptor().schema.columns, [&](const schema::Column& column) {
            return (column.domain.contains(type) && is_it(schema::parse_domain(column.domain))) ||
                   is_it(schema::enum_of(column.type));
        });
}

}  // namespace

contract::Result<void> check_hidden_dependents(const NodeLog& log, const node::TopicView& topic,
                                               const metadata::TopicChange& change) {
    if (topic.is_hidden()) return {};
    const std::string& name = topic.topic->name;
    const std::string_view kind = schema::object_kind(topic.descriptor().object);
    const bool is_removed = change.visibility != metadata::Visibility::kVisible;
    const bool is_renamed = !change.name.empty() && change.name != name;
    const bool is_type = kind == "enum" || kind == "domain";
    const bool checks_members = is_removed && schema::is_namespace_kind(kind);
    const bool checks_name = is_renamed || (is_type && is_removed);
    const bool checks_copies =
        is_type && (checks_name || new_setting(change, schema::kObjectSetting));
    const std::vector<std::string> columns = renamed_columns(topic, change);
    if (!checks_members && !checks_name && !checks_copies && columns.empty()) return {};

    const bool is_function = kind == "function" && name.ends_with(names::kFunctionEnding);
    const std::string written =
        name.substr(0, name.size() - (is_function ? names::kFunctionEnding.size() : 0));
    // SQL whose author may not use the object does not work, and must not block its owner.
    const auto has_working_reference = [&](const node::TopicView& other, std::string_view sql) {
        const auto may_use = [&](const std::string& author) {
            using enum contract::Privilege;
            return log.is_granted(author, is_type ? kDescribe : kRead, name);
        };
        return !sql.empty() && (checks_name || names_any(sql, columns)) &&
               may_refer_to(sql, written) &&
               std::ranges::all_of(schema::AuthorList(other.descriptor().authors).of(sql), may_use);
    };
    const auto depends = [&](const node::TopicView& other) {
        if (checks_members) return schema::is_namespace_member(other.topic->name, name);
        return (checks_copies && has_copy_of_type(other, name)) ||
               has_working_reference(other, other.descriptor().view) ||
               has_working_reference(other, other.descriptor().object);
    };
    for (const auto& [id, other] : log.core().view->topics()) {
        if (id == topic.topic->id || other->is_hidden() ||
            (!other->tenant.empty() && !access::may_depend_on(other->topic->name, name)) ||
            log.may(access::Operation::kDescribe, other->topic->name) || !depends(*other))
            continue;
        return contract::fail(
            sqlstate::kDependentObjectsStillExist,
            "cannot change \"" + name + "\": an object that you may not describe depends on it",
            "Ask an administrator to run the statement.");
    }
    return {};
}

}  // namespace dlog::supervisor
