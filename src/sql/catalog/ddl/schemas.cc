#include "ddl/schemas.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/relations.h"
#include "ddl/sequences.h"
#include "ddl/statement.h"
#include "ddl/views.h"
#include "schema/namespaces.h"
#include "schema/object.h"
#include "statements/names/names.h"

namespace dlog::ddl {

namespace {

using contract::TopicPtr;

bool is_namespace_topic(const contract::Topic& topic) {
    return schema::is_namespace_kind(topic.object_kind());
}

Result<std::vector<TopicPtr>> members_of(Database& database, const std::string& prefix) {
    DLOG_TRY_ASSIGN(auto topics, database.topics());
    std::erase_if(topics, [&](const TopicPtr& topic) {
        return topic->is_internal || !schema::is_namespace_member(topic->name, prefix);
    });
    return topics;
}

std::string first_names(const std::vector<TopicPtr>& topics) {
    constexpr std::size_t kShownMax = 10;
    const std::span shown(topics.data(), std::min(topics.size(), kShownMax));
    return joined(shown, ", ", [](const TopicPtr& topic) { return quoted(topic->name); }) +
           (topics.size() > kShownMax ? ", ..." : "");
}

parser::ObjectKind kind_of_member(const contract::Topic& topic) {
    using enum parser::ObjectKind;
    if (topic.is_live()) return topic.is_materialized() ? kMaterializedView : kContinuousQuery;
    if (!topic.view.empty() && topic.fields.empty()) return kView;
    if (topic.sequence) return kSequence;
    return topic.object.empty() ? kTable : kType;
}

/// Orders objects so that each is handled before the topics that it owns and the types that it
/// uses.
int drop_rank(const TopicPtr& topic) {
    if (is_namespace_topic(*topic)) return 5;
    if (!topic->object.empty()) return 4;
    if (topic->sequence || !check_not_reserved(topic->name)) return 3;
    if (is_external_location(*topic)) return 2;
    return topic->is_live() || !topic->view.empty() ? 0 : 1;
}

/// With `only_public`, `prefix` is that of a database, whose other schemas are kept.
Done drop_listed(Database& database, const std::string& name, const std::string& prefix,
                 bool cascades, bool only_public) {
    DLOG_TRY_ASSIGN(auto members, members_of(database, prefix));
    if (only_public)
        std::erase_if(members, [&](const TopicPtr& topic) {
            return prefix_of(database, topic->name) != prefix;
        });
    if (members.empty()) return {};
    if (!cascades)
        return Failure(contract::Error{
            .sqlstate = sqlstate::kDependentObjectsStillExist,
            .message = "cannot drop schema " + name + " because other objects depend on it",
            .detail = "It contains " + first_names(members) + '.',
            .hint = "Use DROP ... CASCADE to drop the dependent objects too."});
    database.notice("drop cascades to " + first_names(members));
    std::ranges::sort(members, {}, drop_rank);
    for (const TopicPtr& member : members) {
        // An earlier member may have dropped this one.
        DLOG_TRY_ASSIGN(const TopicPtr topic, database.lock(member->name));
        if (topic != nullptr && topic->id == member->id) DLOG_TRY(drop_member(database, topic));
    }
    return {};
}

Result<std::string> new_schema_topic(Database& database, const std::string& name) {
    DLOG_TRY(names::check_namespace_name("schema", name));
    const std::string lower = lower_ascii(name);
    if (lower.starts_with("pg_") || names::is_system_schema(name) || lower == names::kPublic ||
        lower == "main" || lower == "dlog" || lower == "dlog_records")
        return fail(sqlstate::kReservedName, "unacceptable schema name " + quoted(name),
                    "The name is reserved for a system schema.");
    return names::schema_topic(database.database_name(), name);
}

/// Returns null if the schema does not exist and `is_optional` is true.
Result<TopicPtr> lock_schema(Database& database, const std::string& name, bool is_optional) {
    const bool is_valid = new_schema_topic(database, name).has_value();
    const std::string prefix = names::schema_topic(database.database_name(), name);
    DLOG_TRY_ASSIGN(const TopicPtr topic, is_valid ? database.lock(prefix) : TopicPtr());
    if (topic != nullptr && is_namespace_topic(*topic)) return topic;
    const std::string message = "schema " + quoted(name) + " does not exist";
    if (is_valid && topic == nullptr && !is_optional &&
        database.missing(prefix).sqlstate == sqlstate::kInsufficientPrivilege)
        return fail(sqlstate::kInsufficientPrivilege, "permission denied for schema " + name);
    if (!is_optional) return fail(sqlstate::kInvalidSchemaName, message);
    DLOG_TRY(database.skip_drop("schema " + quoted(name)));
    return nullptr;
}

Done duplicate_schema(Database& database, const std::string& name, bool is_optional) {
    const std::string message = "schema " + quoted(name) + " already exists";
    if (!is_optional) return fail("42P06", message);
    database.notice(message + ", skipping");
    return {};
}

Done add_schema(Database& database, const std::string& prefix) {
    // The prefixed ACLs of the schema would also cover such a database.
    DLOG_TRY_ASSIGN(const TopicPtr twin, database.find(prefix + '.'));
    if (twin != nullptr && is_namespace_topic(*twin))
        return fail("42P06", "a schema of the default database cannot have the name of a database");
    DLOG_TRY_ASSIGN(const auto adopted, members_of(database, prefix));
    if (!adopted.empty())
        database.notice("the topics whose names start with " + quoted(prefix) +
                        " are now tables of this schema: " + first_names(adopted));
    return database.create(
        {.name = prefix,
         .fields = {},
         .settings = {{std::string(schema::kObjectSetting), "schema"}, {"partitions", "1"}}});
}

Done rename_schema(Database& database, const TopicPtr& schema, const std::string& name) {
    DLOG_TRY_ASSIGN(const std::string prefix, new_schema_topic(database, name));
    DLOG_TRY_ASSIGN(const TopicPtr other, database.find(prefix));
    if (other != nullptr) return duplicate_schema(database, name, false);
    DLOG_TRY_ASSIGN(auto members, members_of(database, schema->name));
    std::ranges::sort(members, {}, drop_rank);
    // Both schemas exist while the members move, so that each name has its usual meaning.
    DLOG_TRY(add_schema(database, prefix));
    for (const TopicPtr& member : members) {
        // A table takes its sequences and its conflict table along.
        DLOG_TRY_ASSIGN(const TopicPtr topic, database.find(member->name));
        if (topic == nullptr) continue;
        if (topic->is_live() && !topic->is_materialized())
            return reject("the continuous query " + quoted(topic->name) + " cannot be renamed",
                          "Drop it, and create it again in the renamed schema.");
        std::string to = prefix + topic->name.substr(schema->name.size());
        if (topic->object_kind() == "function" && to.ends_with(names::kFunctionEnding)) {
            to.resize(to.size() - names::kFunctionEnding.size());
            DLOG_TRY(rename_function(database, topic, to));
            continue;
        }
        DLOG_TRY(run(database, parser::Alter{.kind = kind_of_member(*topic),
                                             .name = topic->name,
                                             .actions = {parser::Rename{to}}}));
    }
    DLOG_TRY_ASSIGN(const TopicPtr created, database.find(prefix));
    if (created != nullptr && !schema->owner.empty() && schema->owner != created->owner)
        DLOG_TRY(database.set_owner(created, schema->owner));
    // The controller rejects new members of a dropped schema, but cannot know a purged one.
    return database.drop(schema);
}

/// PostgreSQL truncates generated names to this length.
constexpr std::size_t kNameBytesMax = 63;

/// Removes the last UTF-8 character.
void shorten(std::string& text) {
    while (text.size() > 1 && (text.back() & 0xC0) == 0x80) text.pop_back();
    text.pop_back();
}

}  // namespace

Done drop_member(Database& database, const TopicPtr& topic) {
    if (is_namespace_topic(*topic) || is_external_location(*topic)) return database.drop(topic);
    if (topic->object_kind() != "function")
        return run(
            database,
            parser::Drop{.kind = kind_of_member(*topic), .names = {topic->name}, .cascades = true});
    // DROP FUNCTION would need the signature of each overload.
    DLOG_TRY(database.drop(topic));
    const std::string name = topic->name.substr(0, topic->name.rfind(names::kFunctionEnding));
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const TopicPtr& view : topics) {
        if (!view->fields.empty() || !calls_function(database, *view, name)) continue;
        DLOG_TRY_ASSIGN(const TopicPtr present, database.find(view->name));
        // As for tables, a view that the user may not drop remains.
        if (present && drop_view(database, present)) DLOG_TRY(drop_views_of(database, view->name));
    }
    return {};
}

Done create_schema(Database& database, const parser::CreateSchema& statement) {
    const auto& owner = statement.owner;
    std::string name = statement.name;
    if (name.empty() && owner) {
        DLOG_TRY_ASSIGN(name, user_of(database, *owner));
    }
    // DROP SCHEMA only empties `public`, and scripts create it again afterwards.
    if (name == names::kPublic) return duplicate_schema(database, name, true);
    DLOG_TRY_ASSIGN(const std::string prefix, new_schema_topic(database, name));
    DLOG_TRY_ASSIGN(TopicPtr topic, database.find(prefix));
    if (topic != nullptr && !is_namespace_topic(*topic))
        return fail(sqlstate::kDuplicateObject,
                    "the topic " + quoted(prefix) + " has the name that the schema needs");
    if (topic != nullptr) return duplicate_schema(database, name, statement.is_optional);
    const Done created = add_schema(database, prefix);
    // If another session has just created the schema, the statement runs again and finds it.
    if (!created && created.error().sqlstate == sqlstate::kDuplicateTable)
        return Failure(contract::outdated_definition(prefix));
    if (!created || !owner) return created;
    DLOG_TRY_ASSIGN(topic, database.find(prefix));
    return topic ? set_owner(database, topic, *owner) : Done();
}

Done alter_schema(Database& database, const parser::Alter& alter) {
    const auto* const change = alter.first<parser::SetOwner>();
    if (alter.name == names::kPublic) {
        if (change == nullptr) return reject("the schema \"public\" cannot be renamed");
        database.notice("OWNER TO is ignored: the schema \"public\" has no owner");
        return {};
    }
    DLOG_TRY_ASSIGN(const TopicPtr schema, lock_schema(database, alter.name, false));
    if (change != nullptr) return set_owner(database, schema, change->owner);
    return rename_schema(database, schema, alter.first<parser::Rename>()->name);
}

Done drop_schemas(Database& database, const parser::Drop& drop) {
    const bool cascades = drop.cascades;
    for (const std::string& name : drop.names) {
        if (name == names::kPublic && database.database_name().empty())
            return reject("the schema \"public\" of the default database cannot be dropped",
                          "It contains every Kafka topic. Use CREATE DATABASE for scratch data.");
        if (name == names::kPublic) {
            DLOG_TRY(drop_listed(database, name, names::database_topic(database.database_name()),
                                 cascades, true));
            continue;
        }
        DLOG_TRY_ASSIGN(const TopicPtr schema, lock_schema(database, name, drop.is_optional));
        if (schema == nullptr) continue;
        DLOG_TRY(drop_listed(database, name, schema->name, cascades, false));
        DLOG_TRY(database.drop(schema));
    }
    return {};
}

Done drop_members(Database& database, const std::string& prefix, bool cascades) {
    return drop_listed(database, prefix, prefix, cascades, false);
}

Result<names::Name> split_name(Database& database, const std::string& name) {
    std::optional<contract::Error> error;
    names::Name parts = names::name_of(name, [&](const std::string& prefix) {
        const auto topic = database.find(prefix);
        if (!topic) error = topic.error();
        return topic && *topic && is_namespace_topic(**topic);
    });
    if (error) return Failure(*std::move(error));
    return parts;
}

Result<std::string> prefix_of(Database& database, const std::string& name) {
    DLOG_TRY_ASSIGN(const names::Name parts, split_name(database, name));
    return names::schema_topic(parts.database, parts.schema);
}

Result<std::string> local_name(Database& database, const std::string& name) {
    DLOG_TRY_ASSIGN(const std::string prefix, prefix_of(database, name));
    return name.substr(prefix.size());
}

std::string choose_name(std::string table, const std::vector<std::string>& columns,
                        std::string_view ending,
                        const std::function<bool(const std::string&)>& is_taken) {
    std::string middle;
    for (const std::string& column : columns) middle += '_' + (column.empty() ? "expr" : column);
    for (int number = 0;; ++number) {
        const std::string end =
            '_' + std::string(ending) + (number == 0 ? "" : std::to_string(number));
        while (table.size() + middle.size() + end.size() > kNameBytesMax)
            shorten(table.size() >= middle.size() ? table : middle);
        std::string name = table + middle + end;
        if (!is_taken(name)) return name;
    }
}

Result<std::string> choose_part_name(Database& database, const Table& table,
                                     const std::vector<std::string>& columns,
                                     std::string_view ending) {
    DLOG_TRY_ASSIGN(const std::string prefix, prefix_of(database, table.name));
    DLOG_TRY_ASSIGN(const auto taken, relation_names(database, &table));
    return choose_name(table.name.substr(prefix.size()), columns, ending, [&](const auto& name) {
        return taken.contains(lower_ascii(prefix + name)) ||
               std::ranges::any_of(table.constraints, [&](const schema::Constraint& other) {
                   return other.kind != schema::ConstraintKind::kReferencedBy &&
                          equal_ignoring_case(other.name, name);
               });
    });
}

Done check_free_index(Database& database, const Table& table, const std::string& name) {
    DLOG_TRY_ASSIGN(const std::string prefix, prefix_of(database, table.name));
    return name.empty() ? Done() : check_free(database, prefix + name, &table);
}

Done move_parts(Database& database, Table& table, const std::string& name) {
    DLOG_TRY_ASSIGN(const std::string from, prefix_of(database, table.name));
    DLOG_TRY_ASSIGN(const std::string to, prefix_of(database, name));
    if (from == to) return {};
    for (const std::string& index : table.index_names()) DLOG_TRY(check_free(database, to + index));
    DLOG_TRY_ASSIGN(const auto sequences, owned_sequences(database, table.name));
    if (sequences.empty()) return {};
    DLOG_TRY(save_table(database, table));
    for (const TopicPtr& sequence : sequences)
        if (sequence->name.starts_with(from))
            DLOG_TRY(rename_sequence(database, sequence, to + sequence->name.substr(from.size())));
    DLOG_TRY_ASSIGN(table, read_table(database, table.name));
    return {};
}

}  // namespace dlog::ddl
