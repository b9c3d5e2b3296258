#include "ddl/user_types.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/columns.h"
#include "ddl/errors.h"
#include "ddl/recorded_columns.h"
#include "ddl/relations.h"
#include "ddl/schemas.h"
#include "ddl/statement.h"
#include "ddl/table.h"
#include "ddl/views.h"
#include "schema/object.h"
#include "schema/user_types.h"
#include "statements/names/binding.h"
#include "statements/parser/fragments.h"
#include "statements/routines/routine.h"

namespace dlog::ddl {

using schema::UserType;

namespace {

struct StoredType {
    contract::TopicPtr topic;
    UserType type;
};

/// Locks the type if the user may alter it, so that no column gets a copy that ALTER has missed.
Result<std::optional<StoredType>> find_stored_type(Database& database, const std::string& name) {
    DLOG_TRY_ASSIGN(contract::TopicPtr topic, database.find(name));
    if (topic && !topic->object.empty() && database.may_alter(topic->name)) {
        DLOG_TRY_ASSIGN(topic, database.lock(name));
    }
    auto type = topic ? schema::parse_user_type(topic->name, topic->object) : std::nullopt;
    if (!type) return std::nullopt;
    return StoredType{topic, *std::move(type)};
}

Failure missing_type(Database& database, const std::string& name) {
    if (auto error = database.missing(name); error.sqlstate == sqlstate::kInsufficientPrivilege)
        return Failure(std::move(error));
    return fail(sqlstate::kUndefinedObject, "type " + quoted(name) + " does not exist");
}

Result<StoredType> load_type(Database& database, const std::string& name) {
    DLOG_TRY_ASSIGN(auto stored, find_stored_type(database, name));
    if (!stored) return missing_type(database, name);
    return *std::move(stored);
}

Done check_type_name_free(Database& database, const std::string& name) {
    DLOG_TRY(check_not_reserved(name));
    DLOG_TRY_ASSIGN(const contract::TopicPtr existing, database.find(name));
    if (!existing) return {};
    return fail(sqlstate::kDuplicateObject, "type " + quoted(name) + " already exists");
}

/// Fails unless the engine resolves the name to the stored type, which it rejects for a domain.
Done check_not_shadowed(Database& database, const std::string& name) {
    const auto found = database.type_name(quoted(name));
    if (found ? schema::enum_of(*found).has_value()
              : found.error().sqlstate == sqlstate::kFeatureNotSupported)
        return {};
    return fail(sqlstate::kDuplicateObject, "a built-in type is named " + quoted(name),
                "Choose another name, or another schema.");
}

/// Compiles the conditions of a saved domain.
Done check_conditions(Database& database, const UserType& type) {
    if (type.checks.empty()) return {};
    DLOG_TRY(database.column_names("SELECT " + std::string(kDomainFunction) + "(NULL, " +
                                   in_quotes(type.name, '\'') + ", 0)"));
    return {};
}

Done create_type(Database& database, const UserType& type) {
    DLOG_TRY(check_type_name_free(database, type.name));
    const Settings settings = {{std::string(schema::kObjectSetting), schema::object_text(type)},
                               {"partitions", "1"}};
    DLOG_TRY(database.create({.name = type.name, .fields = {}, .settings = settings}));
    DLOG_TRY(check_not_shadowed(database, type.name));
    return check_conditions(database, type);
}

Done save_type(Database& database, const contract::TopicPtr& topic, const UserType& type) {
    return database.alter(
        topic, {.settings = {{std::string(schema::kObjectSetting), schema::object_text(type)}}});
}

// ---- Parts of a definition

Failure duplicate_label(const std::string& label) {
    return fail(sqlstate::kDuplicateObject, "enum label " + quoted(label) + " already exists");
}

Done add_label(Database& database, const parser::AddLabel& added,
               std::vector<std::string>& labels) {
    const auto& [is_optional, label, neighbor, is_after] = added;
    auto place = labels.end();
    if (neighbor) {
        place = std::ranges::find(labels, *neighbor);
        if (place == labels.end())
            return fail(sqlstate::kInvalidParameterValue,
                        quoted(*neighbor) + " is not an existing enum label");
        if (is_after) ++place;
    }
    if (std::ranges::count(labels, label) == 0)
        labels.insert(place, label);
    else if (is_optional)
        database.notice("enum label " + quoted(label) + " already exists, skipping");
    else
        return duplicate_label(label);
    return {};
}

Done set_domain_default(Database& database, UserType& domain, std::string_view sql) {
    // Each table's creator would become the author of the call, and lend it their privileges.
    if (mentions(sql, "nextval"))
        return reject("the default of a domain cannot use a sequence",
                      "Give the default to the column.");
    contract::Field field{.name = domain.name, .type = domain.base};
    DLOG_TRY(set_default(database, field, sql));
    domain.default_value = field.default_value;
    return {};
}

Done add_domain_constraint(const parser::DomainConstraint& constraint, UserType& domain) {
    if (constraint.condition.empty()) {
        domain.is_required = true;
        return {};
    }
    const auto is_taken = [&](const std::string& name) {
        return std::ranges::count(domain.checks, name, &schema::DomainCheck::name) > 0;
    };
    std::string name = constraint.name;
    if (name.empty())
        name = choose_name(domain.name.substr(domain.name.rfind('.') + 1), {}, "check", is_taken);
    if (is_taken(name))
        return fail(sqlstate::kDuplicateObject, "constraint " + quoted(name) + " for domain " +
                                                    quoted(domain.name) + " already exists");
    domain.checks.push_back({std::move(name), constraint.condition});
    return {};
}

Done alter_domain(Database& database, const parser::Alter& alter, UserType& domain) {
    if (const auto* const change = alter.first<parser::SetNotNull>()) {
        domain.is_required = change->is_required;
        return {};
    }
    if (const auto* const change = alter.first<parser::SetDefault>())
        return set_domain_default(database, domain, change->value);
    if (const auto* const added = alter.first<parser::DomainConstraint>()) {
        // Reads would turn the values that violate the constraint into NULL.
        if (!added->is_valid)
            database.notice("NOT VALID is ignored: the existing values are checked");
        return add_domain_constraint(*added, domain);
    }
    const auto* const drop = alter.first<parser::DropConstraint>();
    const std::string& name = drop ? drop->name : alter.first<parser::ValidateConstraint>()->name;
    const auto check = std::ranges::find(domain.checks, name, &schema::DomainCheck::name);
    if (check == domain.checks.end() && !(drop && drop->is_optional))
        return fail(sqlstate::kUndefinedObject, "constraint " + quoted(name) + " of domain " +
                                                    quoted(domain.name) + " does not exist");
    if (check != domain.checks.end() && drop) domain.checks.erase(check);
    return {};
}

// ---- Dependent objects

bool is_of_type(const contract::Field& field, const UserType& type) {
    const auto own =
        type.is_enum() ? schema::enum_of(field.type) : schema::parse_domain(field.domain);
    if (!own || own->name != type.name) return false;
    // A restored table may have a column of a dropped type that had the same name.
    if (!type.is_enum()) return own->base == type.base || schema::enum_of(own->base);
    return std::ranges::all_of(
        own->labels, [&](const auto& label) { return std::ranges::count(type.labels, label) > 0; });
}

bool names_type(Database& database, std::string_view sql, const UserType& type) {
    return mentions(sql, type.name) &&
           std::ranges::any_of(database.references(sql).references, [&](const auto& name) {
               return name.kind == names::Kind::kType &&
                      equal_ignoring_case(name.parts.back(), type.name);
           });
}

bool routine_names_type(Database& database, const routines::Routine& routine,
                        const UserType& type) {
    std::string casts = "SELECT NULL";
    for (const routines::Parameter& each : routine.parameters) casts += ", NULL::" + each.type;
    if (!routine.result.empty()) casts += ", NULL::" + routine.result;
    return names_type(database, casts, type) || names_type(database, routine.query(), type);
}

struct Dependent {
    std::string description;
    std::optional<parser::Definition> removal;  ///< the statement that drops it
    /// It has a copy of the definition, instead of only the type's name.
    bool has_copy = false;
    /// Set instead of `removal` for a function, unless it has overloads that must remain.
    contract::TopicPtr function = nullptr;
};

parser::Drop drop_if_exists(parser::ObjectKind kind, std::string name, bool cascades) {
    return {.kind = kind, .is_optional = true, .names = {std::move(name)}, .cascades = cascades};
}

void add_table_dependents(Database& database, const Table& table, const UserType& type,
                          std::vector<Dependent>& all) {
    const auto alter = [&](parser::Action action) {
        return parser::Alter{
            .is_optional = true, .name = table.name, .actions = {std::move(action)}};
    };
    const std::string of_table = " of table " + quoted(table.name);
    for (const schema::Constraint& rule : table.constraints) {
        const auto names_it = [&](const std::string& sql) {
            return names_type(database, sql, type);
        };
        if (!names_it(rule.condition) && std::ranges::none_of(rule.keys, names_it)) continue;
        all.push_back({"constraint or index " + quoted(rule.name) + of_table,
                       alter(parser::DropConstraint{true, rule.name})});
        if (rule.kind == schema::ConstraintKind::kIndex)
            all.back().removal =
                drop_if_exists(parser::ObjectKind::kIndex,
                               table.name.substr(0, table.name.rfind('.') + 1) + rule.name, false);
    }
    for (const contract::Field& field : table.fields) {
        const std::string column = "column " + quoted(field.name) + of_table;
        if (names_type(database, field.default_value, type))
            all.push_back({"the default of " + column, alter(parser::SetDefault{field.name})});
        if (is_of_type(field, type))
            all.push_back({column, alter(parser::DropColumn{true, field.name, true}), true});
    }
}

/// Returns the objects that use the type, among those that the user may describe.
Result<std::vector<Dependent>> dependents_of(Database& database, const UserType& type) {
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    std::vector<Dependent> all;
    std::vector<Dependent> in_tables;
    for (const contract::TopicPtr& topic : topics) {
        if (!topic->may_depend_on(type.name)) continue;
        using enum parser::ObjectKind;
        const auto add = [&](const char* noun, parser::ObjectKind kind, bool has_copy = false) {
            all.push_back({noun + (' ' + quoted(topic->name)),
                           drop_if_exists(kind, topic->name, true), has_copy});
        };
        const auto has_it = [&](const contract::Field& field) { return is_of_type(field, type); };
        std::string_view name = topic->name;
        if (const auto other = schema::parse_user_type(topic->name, topic->object)) {
            if (has_it({.name = {}, .type = other->base})) add("domain", kType, true);
            if (names_type(database, other->default_value, type)) add("domain", kType);
        } else if (topic->object_kind() == "function" && name.ends_with(names::kFunctionEnding)) {
            name.remove_suffix(names::kFunctionEnding.size());
            const auto overloads = routines::parse_overloads(topic->object_definition())
                                       .value_or(std::vector<routines::Routine>());
            const auto count = std::ranges::count_if(overloads, [&](const auto& one) {
                return routine_names_type(database, one, type);
            });
            if (count > 0)
                all.push_back({"function " + quoted(name), std::nullopt, false,
                               count == std::ssize(overloads) ? topic : nullptr});
        } else if (topic->is_live()) {
            if (names_type(database, topic->live.query, type) ||
                std::ranges::any_of(topic->fields, has_it))
                add(topic->is_materialized() ? "materialized view" : "continuous query",
                    topic->is_materialized() ? kMaterializedView : kContinuousQuery);
        } else if (names_type(database, topic->view, type)) {
            add("view", kView);
        } else {
            add_table_dependents(database, table_of(topic), type, in_tables);
        }
    }
    all.insert(all.end(), in_tables.begin(), in_tables.end());
    return all;
}

void replace_enum(std::string& column_type, const UserType& type) {
    column_type = schema::enum_text(type).append(schema::brackets_of(column_type));
}

/// `known` is the type under the name that its columns have, and `type` its new definition.
Done update_table(Database& database, const std::string& name, const UserType& known,
                  const UserType& type) {
    DLOG_TRY_ASSIGN(Table table, load_table(database, name));
    for (contract::Field& field : table.fields) {
        if (!is_of_type(field, known)) continue;
        const contract::Field before = field;
        if (type.is_enum())
            replace_enum(field.type, type);
        else
            DLOG_TRY(set_domain(database, table, field.name, schema::domain_text(type)));
        if (field == before) continue;
        DLOG_TRY(check_no_materialized_view(database, name, field.name));
        DLOG_TRY(check_not_live(*table.topic));
    }
    DLOG_TRY(save_table(database, table));
    return known.name == type.name ? Done() : record_columns_above(database, name, {});
}

Done update_copies(Database& database, const std::string& old_name, const UserType& type) {
    UserType known = type;
    known.name = old_name;
    const auto has_it = [&](const contract::Field& field) { return is_of_type(field, known); };
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const contract::TopicPtr& topic : topics) {
        if (!topic->may_depend_on(old_name)) continue;
        if (std::ranges::any_of(topic->fields, has_it))
            DLOG_TRY(update_table(database, topic->name, known, type));
        auto domain = schema::parse_user_type(topic->name, topic->object);
        if (!domain || !has_it({.name = {}, .type = domain->base})) continue;
        replace_enum(domain->base, type);
        DLOG_TRY(save_type(database, topic, *domain));
    }
    return {};
}

Done rename_type(Database& database, StoredType stored, const std::string& name) {
    DLOG_TRY(check_type_name_free(database, name));
    DLOG_TRY_ASSIGN(const auto dependents, dependents_of(database, stored.type));
    for (const Dependent& dependent : dependents)
        if (!dependent.has_copy)
            return reject("cannot rename type " + quoted(stored.type.name) + " because " +
                              dependent.description + " refers to it by name",
                          "Drop that object, and create it again afterward.");
    DLOG_TRY(database.rename(stored.topic, name));
    DLOG_TRY(check_not_shadowed(database, name));
    return update_copies(database, std::exchange(stored.type.name, name), stored.type);
}

}  // namespace

Done create_enum(Database& database, const parser::CreateEnum& statement) {
    UserType type{statement.name};
    type.labels = statement.labels;
    std::set<std::string> seen;
    for (const std::string& label : type.labels)
        if (!seen.insert(label).second) return duplicate_label(label);
    DLOG_TRY_ASSIGN(const contract::TopicPtr existing, database.find(type.name));
    return statement.is_optional && existing ? Done() : create_type(database, type);
}

Done create_domain(Database& database, const parser::CreateDomain& statement) {
    UserType domain{statement.name};
    DLOG_TRY_ASSIGN(domain.base, declared_type(database, statement.base));
    // The base type is parsed again for each column, and in a statement FLOAT has eight bytes.
    if (domain.base.starts_with("FLOAT")) domain.base.replace(0, 5, "REAL");
    DLOG_TRY(set_domain_default(database, domain, statement.default_value));
    for (const parser::DomainConstraint& constraint : statement.constraints)
        DLOG_TRY(add_domain_constraint(constraint, domain));
    return create_type(database, domain);
}

Done alter_type(Database& database, const parser::Alter& alter) {
    DLOG_TRY_ASSIGN(StoredType stored, load_type(database, alter.name));
    UserType& type = stored.type;
    if (const auto* const rename = alter.first<parser::Rename>())
        return rename_type(database, stored, rename->name);
    if (const auto* const change = alter.first<parser::SetOwner>())
        return set_owner(database, stored.topic, change->owner);
    const auto* const label = alter.first<parser::AddLabel>();
    if (type.is_enum() != (label != nullptr))
        return fail(sqlstate::kWrongObjectType,
                    quoted(type.name) + (label ? " is not an enum" : " is not a domain"));
    DLOG_TRY(label ? add_label(database, *label, type.labels)
                   : alter_domain(database, alter, type));
    DLOG_TRY(save_type(database, stored.topic, type));
    DLOG_TRY(check_conditions(database, type));
    return update_copies(database, type.name, type);
}

Done drop_types(Database& database, const parser::Drop& drop) {
    for (const std::string& name : drop.names) {
        DLOG_TRY_ASSIGN(const auto stored, find_stored_type(database, name));
        if (!stored) {
            // Temporary types belong to the engine.
            if (database.type_name(quoted(name)))
                DLOG_TRY(database.ask("DROP TYPE " + quoted(name)));
            else if (drop.is_optional)
                DLOG_TRY(database.skip_drop("type " + quoted(name)));
            else
                return missing_type(database, name);
            continue;
        }
        DLOG_TRY_ASSIGN(const auto dependents, dependents_of(database, stored->type));
        if (!dependents.empty() && !drop.cascades)
            return fail(sqlstate::kDependentObjectsStillExist,
                        "cannot drop type " + quoted(name) + " because " +
                            dependents[0].description + " depends on it",
                        "Use DROP ... CASCADE to drop the dependent objects too.");
        // Drop the type first, so that a cycle of dependencies ends.
        DLOG_TRY(database.purge(stored->topic));
        for (const Dependent& dependent : dependents) {
            database.notice("drop cascades to " + dependent.description);
            if (!dependent.removal && !dependent.function)
                return reject("CASCADE cannot drop one overload of " + dependent.description,
                              "Use DROP FUNCTION first.");
            DLOG_TRY(dependent.function ? drop_member(database, dependent.function)
                                        : run(database, dependent.removal.value()));
        }
    }
    return {};
}

Done comment_on_type(Database& database, const parser::Comment& comment) {
    DLOG_TRY_ASSIGN(const StoredType stored, load_type(database, comment.name));
    Table holder = table_of(stored.topic);
    holder.set_comment("table", "", comment.text);
    return database.alter(
        stored.topic,
        {.settings = {{std::string(schema::kCommentsSetting), comments_text(holder.comments)}}});
}

Result<std::optional<std::string>> find_user_type(Database& database, std::string_view written,
                                                  std::string* domain) {
    const auto type = parser::parse_type_name(written);
    if (!type || !type->may_be_stored()) return std::nullopt;
    const std::string brackets = type->brackets();
    DLOG_TRY_ASSIGN(const auto stored, find_stored_type(database, type->name));
    if (!stored) return std::nullopt;
    if (stored->type.is_enum()) return schema::enum_text(stored->type) + brackets;
    if (domain == nullptr)
        return reject(
            "the domain " + quoted(type->name) + " can be used only in stored tables and casts",
            "Use its base type here.");
    // The base type is untrusted, and must not add clauses to the table's schema.
    DLOG_TRY_ASSIGN(const std::string base, declared_type(database, stored->type.base));
    *domain = schema::domain_text(stored->type);
    return base + brackets;
}

std::string effective_default(const contract::Field& field, std::string_view sql) {
    const auto domain = schema::parse_domain(field.domain);
    if (sql.empty()) {
        const bool inherits =
            domain && !field.is_generated() &&
            schema::brackets_of(domain->base) == schema::brackets_of(field.type) &&
            !mentions(domain->default_value, "nextval");
        return inherits ? domain->default_value : "";
    }
    const auto own = domain ? domain : schema::enum_of(field.type);
    return std::string(own ? parser::without_cast_to(sql, own->name) : sql);
}

Done set_domain(Database& database, Table& table, const std::string& column,
                const std::string& domain) {
    contract::Field& field = *table.find_field(column);
    if (field.domain == domain) return {};
    const bool inherits = field.default_value == effective_default(field, {});
    field.domain = domain;
    if (inherits) DLOG_TRY(set_default(database, field, {}));
    return check_domain_values(database, table.name, field);
}

Done refresh_types(Database& database, const std::string& table) {
    DLOG_TRY_ASSIGN(const Table restored, read_table(database, table));
    for (const contract::Field& field : restored.fields) {
        for (const auto& copy : {schema::enum_of(field.type), schema::parse_domain(field.domain)}) {
            if (!copy || !restored.topic->may_depend_on(copy->name)) continue;
            DLOG_TRY_ASSIGN(const auto stored, find_stored_type(database, copy->name));
            if (stored) DLOG_TRY(update_table(database, table, stored->type, stored->type));
        }
    }
    return {};
}

Done check_domain_values(Database& database, const std::string& table,
                         const contract::Field& field) {
    const auto domain = schema::parse_domain(field.domain);
    if (!domain || (domain->checks.empty() && !domain->is_required)) return {};
    const auto depth = std::ssize(schema::brackets_of(field.type)) / 2 -
                       std::ssize(schema::brackets_of(domain->base)) / 2;
    auto counted = database.ask("SELECT count(" + std::string(kDomainFunction) + '(' +
                                quoted(field.name) + ", " + in_quotes(domain->name, '\'') + ", " +
                                std::to_string(depth) + "))::VARCHAR FROM public." + quoted(table));
    if (counted) return {};
    counted.error().detail =
        "The value is in column " + quoted(field.name) + " of " + quoted(table) + '.';
    return Failure(std::move(counted).error());
}

}  // namespace dlog::ddl
