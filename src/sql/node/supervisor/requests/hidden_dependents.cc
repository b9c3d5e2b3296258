#include "supervisor/requests/hidden_dependents.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "access/tenant.h"
#include "base/ascii.h"
#include "base/result.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "contract/log.h"
#include "schema/authors.h"
#include "schema/columns.h"
#include "schema/dependencies.h"
#include "schema/descriptor_settings.h"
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

/// SQL whose author may not use the object does not work. It must neither block the object's owner,
/// nor learn its new name.
bool may_use(const NodeLog& log, const node::TopicView& user, const node::TopicView& object) {
    using enum contract::Privilege;
    const std::string& name = object.topic->name;
    const std::string_view kind = schema::object_kind(object.descriptor().object);
    const bool needs_rows = object.descriptor().view.empty() && kind != "enum" && kind != "domain";
    const schema::Descriptor& sql = user.descriptor();
    const schema::Authors authors = sql.is_live()
                                        ? schema::Authors{sql.live.owner}
                                        : schema::AuthorList(sql.authors).of(schema::sql_of(sql));
    return std::ranges::all_of(authors, [&](const std::string& author) {
        return log.is_granted(author, needs_rows ? kRead : kDescribe, name);
    });
}

bool is_in_reach(const node::TopicView& user, const std::string& name) {
    return user.tenant.empty() || access::may_depend_on(user.topic->name, name);
}

/// Whether the topic's SQL names renamed objects, and may learn the new names of all of them.
bool follows(const NodeLog& log, const node::TopicView& user, const schema::Renames& renames) {
    const schema::Descriptor& sql = user.descriptor();
    std::set<std::string_view> names;
    for (const schema::Dependency& object : sql.dependencies.objects)
        if (renames.contains(object.topic)) names.insert(object.topic);
    for (const schema::LiveInput& input : sql.live.inputs)
        if (renames.contains(input.topic)) names.insert(input.topic);
    // Other settings have no author, whose privileges could be checked.
    const bool has_sql = !sql.view.empty() || sql.is_live() || sql.object.starts_with("function ");
    return !names.empty() && has_sql && metadata::follows_renames(*user.topic) &&
           std::ranges::all_of(names, [&](std::string_view name) {
               const auto& [old_name, new_name] = *renames.find(name);
               return is_in_reach(user, old_name) && is_in_reach(user, new_name) &&
                      may_use(log, user, *log.core().view->find(name));
           });
}

/// Longer names may exceed the limit of a setting. The controller could not say whose.
contract::Result<void> check_room(const NodeLog& log, const node::TopicView& user,
                                  const schema::Renames& renames) {
    schema::Descriptor sql = user.descriptor();
    for (const auto& [name, value] :
         schema::settings_after(renames, sql.dependencies, sql.live.inputs)) {
        if (schema::set_setting(sql, name, value)) continue;
        const bool is_known = log.may(access::Operation::kDescribe, user.topic->name);
        return contract::fail(
            sqlstate::kDependentObjectsStillExist,
            (is_known ? '"' + user.topic->name + '"' : "an object that you may not describe") +
                " cannot follow the rename: its setting " + name + " would be too large",
            is_known ? "Drop it first." : "Ask an administrator to run the statement.");
    }
    return {};
}

}  // namespace

contract::Result<void> add_dependents(const NodeLog& log,
                                      std::vector<metadata::TopicChange>& changes) {
    const node::MetadataSnapshot& now = *log.core().view;
    const schema::Renames renames = metadata::renames_in(now.state(), changes);
    if (renames.empty()) return {};
    std::set<TopicId> changed;
    for (const metadata::TopicChange& change : changes) changed.insert(change.id);
    for (const auto& [id, other] : now.topics()) {
        if (changed.contains(id) || !follows(log, *other, renames)) continue;
        DLOG_TRY(check_room(log, *other, renames));
        // The controller's error would name the dependent.
        if (other->topic->catalog.is_pending())
            return std::unexpected(contract::outdated_definition(renames.begin()->first));
        changes.push_back({.id = id, .expected_version = other->topic->catalog.current.version});
    }
    return {};
}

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
    const auto depends = [&](const node::TopicView& other) {
        if (checks_members) return schema::is_namespace_member(other.topic->name, name);
        if (checks_copies && has_copy_of_type(other, name)) return true;
        const std::string& sql = schema::sql_of(other.descriptor());
        const bool has_record =
            !is_type && !is_function && schema::describes(other.descriptor().dependencies, sql);
        return !has_record && (checks_name || names_any(sql, columns)) &&
               may_refer_to(sql, written) && may_use(log, other, topic);
    };
    for (const auto& [id, other] : log.core().view->topics()) {
        if (id == topic.topic->id || other->is_hidden() || !is_in_reach(*other, name) ||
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
