#include "pgcatalog/catalog.h"

#include <algorithm>
#include <set>
#include <unordered_set>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "pgcatalog/definitions.h"
#include "pgcatalog/facts.h"
#include "pgcatalog/user_types.h"
#include "schema/comments.h"
#include "schema/descriptor_settings.h"
#include "schema/external.h"
#include "schema/foreign_sql.h"
#include "schema/indexes.h"
#include "schema/live.h"
#include "schema/names.h"
#include "statements/live/definition.h"
#include "statements/names/binding.h"
#include "statements/parser/fragments.h"

namespace dlog::pgcatalog {
namespace {

/// pg_dump embeds a constraint's SQL in its output. Returns false if that would be unsafe.
bool make_showable(schema::Constraint& rule) {
    const auto make = [](std::string& sql) {
        const auto shown = schema::self_contained(sql);
        sql = shown.value_or("");
        return shown.has_value();
    };
    return make(rule.condition) && std::ranges::all_of(rule.keys, make);
}

using schema::ConstraintKind;

constexpr std::string_view kTemporaryName = "pg_temp_1";
/// Topic OIDs start above those of built-in objects and roles. They stay below 2^31, because some
/// clients read them as `integer`.
constexpr Oid kFirstOid = 100'000;
constexpr Oid kOidCount = (Oid{1} << 31) - kFirstOid;

/// FNV-1a, which is the same on all nodes and in all versions.
std::uint64_t hash_of(std::string_view text, std::uint64_t hash = 0xCBF29CE484222325) {
    for (const char c : text) hash = (hash ^ static_cast<std::uint8_t>(c)) * 0x100000001B3;
    return (hash ^ 0xFFU) * 0x100000001B3;
}

Oid hashed_place(Oid parent, std::string_view kind, std::string_view name) {
    const std::uint64_t hash = hash_of(name, hash_of(kind, hash_of(std::to_string(parent))));
    return static_cast<Oid>((hash >> 8U) % kOidCount);
}

/// The columns of a topic that declares none.
const std::vector<contract::Field>& record_fields() {
    static const std::vector<contract::Field> kFields = {
        {"partition", "INTEGER"}, {"offset", "BIGINT"}, {"timestamp", "TIMESTAMPTZ"},
        {"key", "TEXT"},          {"value", "TEXT"},    {"headers", "JSON"}};
    return kFields;
}

const std::vector<contract::Field>& sequence_fields() {
    static const std::vector<contract::Field> kFields = {{"last_value", "BIGINT", false, true},
                                                         {"log_cnt", "BIGINT", false, true},
                                                         {"is_called", "BOOLEAN", false, true}};
    return kFields;
}

/// Returns no numbers if one of the columns is not there.
Numbers numbers_of(const Relation& table, const Texts& columns) {
    Numbers numbers;
    for (const std::string& column : columns) numbers.push_back(table.column_number(column));
    return std::ranges::count(numbers, 0) > 0 ? Numbers() : numbers;
}

/// The columns that an expression names, in the order of their first use.
Numbers columns_in(const Relation& table, std::string_view expression) {
    Numbers numbers;
    for (const std::string& name : parser::operand_names_in(expression)) {
        const auto number = table.column_number(name);
        if (number != 0 && std::ranges::count(numbers, number) == 0) numbers.push_back(number);
    }
    return numbers;
}

std::vector<IndexKey> keys_of(const Relation& table, const Numbers& columns) {
    std::vector<IndexKey> keys;
    for (const std::int64_t column : columns)
        keys.push_back({.column = column, .text = schema::quoted_name(table.column(column)->name)});
    return keys;
}

Relation system_relation(const Fact& fact) {
    Relation relation{.oid = fact["oid"].number(),
                      .name = std::string(fact["relname"].text()),
                      .schema = fact["relnamespace"].number(),
                      .kind = static_cast<Kind>(fact["relkind"].text().at(0)),
                      .row_type = fact["reltype"].number()};
    for (const std::string& column : fact["columns"].texts()) {
        const auto words = parts_of(column, ' ');
        const Oid type = parse_prefix<Oid>(words.at(1));
        relation.columns.push_back(
            {.name = std::string(words[0]), .type = {type}, .is_required = words.at(2) == "1"});
    }
    return relation;
}

}  // namespace

/// Builds a catalog in several passes, since objects reference objects of other topics.
class CatalogMaker {
  public:
    explicit CatalogMaker(Catalog& catalog) : catalog_(catalog) {}

    void make(std::span<const RelationSource> sources) {
        std::set<std::string_view> names;
        std::set<std::string_view> live_names;
        for (const RelationSource& source : sources) {
            names.insert(source.topic->name);
            if (source.topic->is_live()) live_names.insert(source.topic->name);
        }
        add_objects(sources);
        std::vector<std::pair<const RelationSource*, Relation*>> made;
        for (const RelationSource& source : sources)
            if (!is_hidden(*source.topic, names) && !is_part_of_view(*source.topic, live_names))
                made.emplace_back(&source, &add_topic(source));
        for (const auto& [source, relation] : made) {
            if (relation->kind == Kind::kTable || relation->kind == Kind::kMaterializedView)
                add_rules(*relation, *source->topic);
            if (relation->rule != 0) link_view(*relation, *source);
            if (relation->kind == Kind::kSequence) link_sequence(*relation);
        }
        for (Constraint& constraint : catalog_.constraints_)
            if (constraint.rule.kind == ConstraintKind::kForeignKey) link_foreign_key(constraint);
        std::erase_if(catalog_.constraints_, [](const Constraint& constraint) {
            return constraint.rule.kind == ConstraintKind::kForeignKey &&
                   constraint.other_table == 0;
        });
        for (std::size_t i = 0; i < catalog_.constraints_.size(); ++i)
            catalog_.constraint_places_.emplace(catalog_.constraints_[i].oid, i);
        for (const auto& [source, relation] : made) add_comments(*relation, *source->topic);
        catalog_.version_ = static_cast<std::int64_t>(version_ % kOidCount) + kFirstOid;
    }

  private:
    /// A restored dump of such a table would keep its view from being created.
    static bool is_part_of_view(const contract::Topic& topic,
                                const std::set<std::string_view>& views) {
        const std::string_view name = topic.name;
        const std::string_view view = name.substr(0, name.rfind('.'));
        if (!views.contains(view)) return false;
        if (name == schema::state_topic_of(view))
            return topic.find_field(schema::kStateKeyColumn) != nullptr;
        return (name == schema::errors_topic_of(view) || name == schema::late_topic_of(view)) &&
               topic.find_field("source_offset") != nullptr;
    }

    static bool is_hidden(const contract::Topic& topic, const std::set<std::string_view>& names) {
        const std::string_view name = topic.name;
        if (!topic.object.empty()) return true;
        if (topic.external && topic.fields.empty()) return true;  // a location
        // A continuous query's topic holds only its progress.
        return topic.is_internal || (topic.is_live() && !topic.is_materialized()) ||
               (name.ends_with(schema::kConflictTableEnding) &&
                names.contains(name.substr(0, name.size() - schema::kConflictTableEnding.size())));
    }

    /// Derives an OID by hashing the names. On a collision, takes the next free OID.
    Oid new_oid(Oid parent, std::string_view kind, std::string_view name = {}) {
        Oid place = hashed_place(parent, kind, name);
        while (!taken_.insert(place).second) place = (place + 1) % kOidCount;
        return kFirstOid + place;
    }

    Relation& add(Relation relation) {
        const Oid oid = relation.oid;
        Relation& kept = catalog_.own_.emplace(oid, std::move(relation)).first->second;
        catalog_.all_.push_back(&kept);
        catalog_.by_name_.emplace(std::pair<Oid, std::string_view>(kept.schema, kept.name), &kept);
        return kept;
    }

    Relation* find_own(Oid schema, std::string_view name) {
        const Relation* const found = catalog_.find(schema, name);
        return found == nullptr ? nullptr : &catalog_.own_.at(found->oid);
    }

    /// Finds the relation that a setting of `from` names.
    Relation* find_named(const Relation& from, std::string_view name) {
        const Relation* const found = from.schema == kTemporarySchema
                                          ? catalog_.find(kTemporarySchema, name)
                                          : catalog_.of_topic(name);
        return found == nullptr ? nullptr : &catalog_.own_.at(found->oid);
    }

    void add_objects(std::span<const RelationSource> sources) {
        if (!catalog_.database_.empty())
            catalog_.namespaces_.insert(names::database_topic(catalog_.database_));
        for (const RelationSource& source : sources)
            if (!source.topic->object.empty() && source.topic->name.ends_with('.'))
                catalog_.namespaces_.insert(source.topic->name);
        // A topic that was created through Kafka's API must not replace a built-in schema.
        for (const char* name : {"pg_catalog", "information_schema", "pg_temp", "pg_temp_1"})
            catalog_.namespaces_.erase(names::schema_topic(catalog_.database_, name));
        // The topic of a schema sorts before its members, but uncommitted topics may come last.
        for (const bool wants_namespaces : {true, false})
            for (const RelationSource& source : sources)
                if (!source.topic->object.empty() &&
                    source.topic->name.ends_with('.') == wants_namespaces)
                    add_object(source.topic);
        for (const RelationSource& source : sources)
            for (const contract::Field& field :
                 source.view_columns.value_or(source.topic->fields)) {
                add_copied_type(schema::enum_of(field.type));
                if (!field.domain.empty()) add_copied_type(schema::parse_domain(field.domain));
            }
    }

    /// Adds a column's type if the user may not describe the type's own topic.
    void add_copied_type(const std::optional<schema::UserType>& type) {
        if (!type || user_type(catalog_, schema::oid_of(*type)) != nullptr) return;
        auto topic = std::make_shared<contract::Topic>();
        topic->name = type->name;
        topic->object = schema::object_text(*type);
        if (!type->name.empty() && !type->name.ends_with('.')) add_object(topic);
    }

    void add_object(const contract::TopicPtr& topic) {
        for (const std::string* text : {&topic->name, &topic->owner, &topic->object})
            version_ = hash_of(*text, version_);
        Object object{topic};
        object.owner = topic->owner.empty() ? kOwner : topic->owner;
        if (!topic->comments.empty()) object.comment = topic->comments.front().text;
        const auto [database, schema, name, _] = catalog_.split(topic->name);
        const std::string_view kind = topic->object_kind();
        if (name.empty() && schema == names::kPublic) {
            object.name = database;
            object.oid = database_oid(database);
            catalog_.databases_.push_back(std::move(object));
        } else if (name.empty()) {
            object.name = schema;
            object.oid = new_oid(0, "schema", schema);
            catalog_.schemas_.push_back(std::move(object));
        } else if (kind != "schema" && kind != "database") {
            object.name = name;
            if (kind == "function" && name.ends_with(names::kFunctionEnding))
                object.name.resize(name.size() - names::kFunctionEnding.size());
            object.schema = catalog_.find_schema(schema);
            object.oid = new_oid(object.schema, kind, name);
            if ((object.type = schema::parse_user_type(topic->name, topic->object))) {
                object.oid = schema::oid_of(*object.type);
                taken_.insert({object.oid - kFirstOid, object.oid + 1 - kFirstOid});
                for (const std::string& label : object.type->labels)
                    object.parts.push_back(new_oid(object.oid, "label", label));
                for (const schema::DomainCheck& check : object.type->checks)
                    object.parts.push_back(new_oid(object.oid, "constraint", check.name));
            }
            catalog_.objects_.push_back(std::move(object));
        }
    }

    /// A materialized view's text has clauses that only DLog's own parser knows.
    std::string unbound_query(const contract::Topic& topic, const std::string& text,
                              bool qualifies_public) const {
        auto definition = topic.is_live() ? live::read_definition(text) : live::Definition();
        if (!definition || !definition->closes_windows())
            return catalog_.unbind(text, qualifies_public);
        definition->query = catalog_.unbind(definition->query, qualifies_public);
        return live::query_text(*definition);
    }

    Relation& add_topic(const RelationSource& source) {
        const contract::Topic& topic = *source.topic;
        const names::Name name =
            source.is_temporary ? names::Name{.object = topic.name} : catalog_.split(topic.name);
        const Oid schema =
            source.is_temporary ? kTemporarySchema : catalog_.find_schema(name.schema);
        catalog_.has_temporary_ |= source.is_temporary;
        Relation& relation = add({.oid = new_oid(schema, "relation", name.object),
                                  .name = name.object,
                                  .schema = schema,
                                  .topic = source.is_temporary ? "" : topic.name});
        if (!topic.owner.empty()) relation.owner = topic.owner;
        for (const std::string& text :
             {topic.name, topic.owner, topic.view, topic.live.query, indexes_text(topic.indexes),
              constraints_text(topic.constraints), comments_text(topic.comments),
              view_columns_text(topic.view_columns),
              topic.sequence ? sequence_text(*topic.sequence) : "",
              topic.external ? external_text(*topic.external) : ""})
            version_ = hash_of(text, version_);
        if (topic.sequence) {
            relation.kind = Kind::kSequence;
            relation.sequence = topic.sequence;
            add_columns(relation, sequence_fields());
            return relation;
        }
        relation.row_type = owned_oid(relation, "type");
        relation.array_type = owned_oid(relation, "array");
        if (source.view_columns) {
            relation.kind = Kind::kView;
            relation.rule = owned_oid(relation, "rule");
            relation.query = schema::self_contained(topic.view).value_or(source.qualified_view);
            relation.qualified_query = source.qualified_view;
        } else if (topic.external) {
            relation.kind = Kind::kForeignTable;
            const schema::External& files = *topic.external;
            relation.options = {"location=" + files.url, "format=" + files.format};
            for (const auto& [option, value] : files.options)
                relation.options.push_back(option + '=' + value);
        } else if (topic.is_materialized()) {
            relation.kind = Kind::kMaterializedView;
            relation.rule = owned_oid(relation, "rule");
            // pg_dump embeds this text in a statement that a superuser may run.
            relation.query =
                schema::self_contained(schema::split_live_query(topic.live.query).query)
                    .value_or("SELECT NULL");
            relation.options = source.options;
            relation.qualified_query =
                schema::self_contained(source.qualified_view).value_or(relation.query);
        } else if (topic.is_stream() && !relation.topic.empty() && !topic.is_live()) {
            relation.options = {"kind=stream"};
        }
        // Without these, a restored table would reject the producers that its original accepts.
        if (relation.kind == Kind::kTable && topic.declared_validation)
            relation.options.emplace_back(*topic.declared_validation ? "schema.validation=true"
                                                                     : "schema.validation=false");
        if (relation.kind == Kind::kTable && topic.declared_rejection)
            relation.options.emplace_back(*topic.declared_rejection
                                              ? "schema.undeclared.members=reject"
                                              : "schema.undeclared.members=keep");
        relation.query = unbound_query(topic, relation.query, false);
        relation.qualified_query = unbound_query(topic, relation.qualified_query, true);
        add_columns(relation, source.view_columns    ? *source.view_columns
                              : topic.fields.empty() ? record_fields()
                                                     : topic.fields);
        return relation;
    }

    Oid owned_oid(const Relation& relation, std::string_view kind) {
        const Oid oid = new_oid(relation.oid, kind);
        catalog_.owners_.emplace(oid, &relation);
        return oid;
    }

    void add_columns(Relation& relation, const std::vector<contract::Field>& fields) {
        for (const contract::Field& field : fields) {
            auto known = types_.find(field.type);
            if (known == types_.end())
                known = types_.emplace(field.type, type_of_field(field.type)).first;
            Attribute column{
                .name = field.name,
                .type = known->second,
                .is_required = field.is_key || field.is_required,
                .default_value = default_text(
                    catalog_.unbind(schema::self_contained(field.default_value).value_or("")),
                    known->second)};
            if (const Oid own = user_type_of(field); own != 0 && user_type(catalog_, own)) {
                column.user_type = own;
                column.default_value = column_default_text(catalog_, field);
            }
            if (field.is_generated()) {
                // Before version 18, pg_dump and psql would print a 'v' column as a DEFAULT.
                column.generated = 's';
                column.default_value = expression_text(
                    catalog_.unbind(schema::self_contained(field.generation).value_or("NULL")));
            }
            if (!column.default_value.empty())
                column.default_oid = new_oid(relation.oid, "default", field.name);
            for (const std::string* text :
                 {&field.name, &field.type, &field.default_value, &field.generation, &field.domain})
                version_ = hash_of(*text, version_ + (column.is_required ? 1 : 0));
            relation.columns.push_back(std::move(column));
        }
    }

    Oid add_index(Relation& table, const std::string& name, Index index, Texts options = {}) {
        index.table = table.oid;
        table.has_index = true;
        Relation relation{.oid = new_oid(table.oid, "index", name),
                          .name = name,
                          .schema = table.schema,
                          .kind = Kind::kIndex,
                          .owner = table.owner};
        for (const IndexKey& key : index.keys) {
            const Attribute* const column = table.column(key.column);
            relation.columns.push_back({.name = column != nullptr ? column->name : "expr",
                                        .type = column != nullptr ? column->type : Type()});
        }
        relation.options = std::move(options);
        relation.index = std::move(index);
        return add(std::move(relation)).oid;
    }

    void add_constraint(Relation& table, const schema::Constraint& rule) {
        const bool is_check = rule.kind == ConstraintKind::kCheck;
        Constraint constraint{.table = table.oid, .rule = rule};
        constraint.columns =
            is_check ? columns_in(table, rule.condition) : numbers_of(table, rule.columns);
        if (!is_check && constraint.columns.empty()) return;
        constraint.oid = new_oid(table.oid, "constraint", rule.name);
        table.check_count += is_check ? 1 : 0;
        if (!is_check && rule.kind != ConstraintKind::kForeignKey) {
            constraint.index = add_index(table, rule.name,
                                         {.keys = keys_of(table, constraint.columns),
                                          .is_unique = true,
                                          .is_primary = rule.kind == ConstraintKind::kPrimaryKey,
                                          .has_equal_nulls = rule.has_equal_nulls,
                                          .is_deferrable = rule.is_deferrable,
                                          .constraint = constraint.oid});
        }
        catalog_.constraints_.push_back(std::move(constraint));
    }

    /// The fields determine the key's columns. A `constraints` entry may add a name and an order.
    void add_key(Relation& table, const contract::Topic& topic,
                 const std::vector<schema::Constraint>& rules) {
        schema::Constraint key{.name = table.name + "_pkey", .kind = ConstraintKind::kPrimaryKey};
        for (const contract::Field& field : topic.fields)
            if (field.is_key) key.columns.push_back(field.name);
        const auto line = std::ranges::find(rules, key.kind, &schema::Constraint::kind);
        if (line != rules.end()) key.name = line->name;
        if (line != rules.end() && std::ranges::is_permutation(numbers_of(table, line->columns),
                                                               numbers_of(table, key.columns)))
            key.columns = line->columns;
        add_constraint(table, key);
    }

    void add_identity(Relation& table, const schema::Constraint& rule) {
        for (const std::int64_t number : numbers_of(table, rule.columns)) {
            Attribute& column = table.columns.at(number - 1);
            column.identity = rule.is_always ? 'a' : 'd';
            column.default_value.clear();
            column.default_oid = 0;
            if (const Relation* const sequence = find_named(table, rule.name);
                sequence != nullptr && sequence->sequence)
                column.sequence = sequence->oid;
        }
    }

    void add_free_index(Relation& table, const schema::Constraint& rule) {
        Index index{.method = rule.method,
                    .condition = rule.condition,
                    .is_unique = rule.is_unique,
                    .has_equal_nulls = rule.has_equal_nulls};
        for (const std::string& text : rule.keys) index.keys.push_back(read_index_key(table, text));
        add_index(table, rule.name, std::move(index));
    }

    void add_listed_index(Relation& table, const schema::Index& line) {
        Index index{.method = line.kind, .label = line.label};
        for (const schema::IndexColumn& column : line.columns) {
            // A graph property is presented as an index expression.
            const std::int64_t number = line.label.empty() ? table.column_number(column.name) : 0;
            if (number == 0 && line.label.empty()) return;
            index.keys.push_back({.column = number,
                                  .text = schema::quoted_name(
                                      number == 0 ? column.name : table.column(number)->name),
                                  .operators = column.operator_class,
                                  .is_descending = column.is_descending,
                                  .has_nulls_first = column.has_nulls_first});
        }
        Texts options;
        for (const auto& [name, value] : line.options) options.push_back(name + '=' + value);
        add_index(table, line.name, std::move(index), std::move(options));
    }

    void add_rules(Relation& table, const contract::Topic& topic) {
        auto rules = topic.constraints;
        std::erase_if(rules, [](schema::Constraint& rule) { return !make_showable(rule); });
        for (schema::Constraint& rule : rules) rule.condition = catalog_.unbind(rule.condition);
        if (std::ranges::any_of(topic.fields, &contract::Field::is_key) && !topic.is_materialized())
            add_key(table, topic, rules);
        std::set<std::string_view> with_index;
        for (const schema::Constraint& rule : rules) {
            if (rule.kind == ConstraintKind::kUnique || rule.kind == ConstraintKind::kIndex)
                with_index.insert(rule.name);
            if (rule.kind == ConstraintKind::kIdentity)
                add_identity(table, rule);
            else if (rule.kind == ConstraintKind::kIndex)
                add_free_index(table, rule);
            else if (rule.kind != ConstraintKind::kPrimaryKey &&
                     rule.kind != ConstraintKind::kReferencedBy)
                add_constraint(table, rule);
        }
        for (const schema::Index& line : topic.indexes)
            if (!with_index.contains(line.name)) add_listed_index(table, line);
    }

    void link_view(Relation& view, const RelationSource& source) {
        for (const std::string& name : source.reads) {
            const Relation* read = find_named(view, name);
            if (read == nullptr) read = catalog_.of_topic(name);
            if (read != nullptr && std::ranges::count(view.reads, read->oid) == 0)
                view.reads.push_back(read->oid);
        }
    }

    void link_sequence(const Relation& relation) {
        Relation* const table = find_named(relation, relation.sequence->owner_table);
        if (table == nullptr || table->kind != Kind::kTable) return;
        if (const std::int64_t number = table->column_number(relation.sequence->owner_column))
            table->columns.at(number - 1).sequence = relation.oid;
    }

    /// Finds the unique index of `other` on these columns, or its primary key if none are given.
    const Relation* referenced_index(const Relation& other, const Numbers& columns) {
        if (unique_indexes_.empty())
            for (const Relation* relation : catalog_.all_)
                if (relation->index && relation->index->is_unique)
                    unique_indexes_.emplace(relation->index->table, relation);
        const auto [first, end] = unique_indexes_.equal_range(other.oid);
        for (auto each = first; each != end; ++each) {
            const Index& index = *each->second->index;
            Numbers indexed;
            for (const IndexKey& key : index.keys) indexed.push_back(key.column);
            if (columns.empty() ? index.is_primary : std::ranges::is_permutation(indexed, columns))
                return each->second;
        }
        return nullptr;
    }

    /// Leaves `other_table` 0 if the referenced table is not visible to the session.
    void link_foreign_key(Constraint& key) {
        Relation& table = catalog_.own_.at(key.table);
        Relation* const other = find_named(table, key.rule.table);
        if (other == nullptr) return;
        key.other_columns = numbers_of(*other, key.rule.table_columns);
        const Relation* const index = referenced_index(*other, key.other_columns);
        if (index != nullptr && key.rule.table_columns.empty())
            for (const Attribute& column : index->columns) {
                key.rule.table_columns.push_back(column.name);
                key.other_columns.push_back(other->column_number(column.name));
            }
        if (key.other_columns.size() != key.columns.size()) return;
        key.index = index == nullptr ? 0 : index->oid;
        key.other_table = other->oid;
        table.has_triggers = true;
        other->has_triggers = true;
    }

    void add_comments(Relation& relation, const contract::Topic& topic) {
        for (const schema::Comment& comment : topic.comments) {
            if (comment.kind == "table") relation.comment = comment.text;
            if (const auto number =
                    comment.kind == "column" ? relation.column_number(comment.name) : 0)
                relation.columns.at(number - 1).comment = comment.text;
            if (Relation* const index = find_own(relation.schema, comment.name);
                comment.kind == "index" && index != nullptr && index->index &&
                index->index->table == relation.oid)
                index->comment = comment.text;
            if (comment.kind != "constraint") continue;
            for (Constraint& constraint : catalog_.constraints_)
                if (constraint.table == relation.oid && constraint.rule.name == comment.name)
                    constraint.comment = comment.text;
        }
    }

    Catalog& catalog_;
    std::unordered_set<Oid> taken_;
    std::unordered_map<std::string, Type> types_;
    std::multimap<Oid, const Relation*> unique_indexes_;  ///< keyed by table
    std::uint64_t version_ = 0;
};

std::string_view schema_name(Oid schema) {
    if (schema == kTemporarySchema) return kTemporaryName;
    const auto fact = find_fact("pg_namespace", schema);
    return fact ? (*fact)["nspname"].text() : "";
}

Oid find_schema(std::string_view name) {
    if (name == kTemporaryName || name == "pg_temp") return kTemporarySchema;
    const auto fact = find_fact("pg_namespace", "nspname", name);
    return fact ? (*fact)["oid"].number() : 0;
}

Oid database_oid(std::string_view database) {
    return database.empty() ? kDatabaseOid : kFirstOid + hashed_place(0, "database", database);
}

std::int64_t Relation::column_number(std::string_view wanted) const {
    const auto found = std::ranges::find_if(
        columns, [&](const Attribute& each) { return equal_ignoring_case(each.name, wanted); });
    return found == columns.end() ? 0 : found - columns.begin() + 1;
}

const Attribute* Relation::column(std::int64_t number) const {
    return number < 1 || std::cmp_greater(number, columns.size()) ? nullptr : &columns[number - 1];
}

const std::vector<Relation>& system_relations() {
    static const auto& relations = *[] {
        auto* const all = new std::vector<Relation>();
        const Rows& rows = fixed_rows("relations");
        for (std::size_t row = 0; row < rows.size(); ++row)
            all->push_back(system_relation(Fact(rows, row)));
        return all;
    }();
    return relations;
}

const Relation* find_system_relation(std::string_view schema, std::string_view name) {
    // Lets nearly all statements skip parsing the static catalog data.
    if (schema == "pg_catalog" && !equal_ignoring_case(name.substr(0, 3), "pg_")) return nullptr;
    const Oid wanted = find_schema(schema);
    for (const Relation& relation : system_relations())
        if (relation.schema == wanted && equal_ignoring_case(relation.name, name)) return &relation;
    return nullptr;
}

Catalog::Catalog(std::span<const RelationSource> sources, std::string database,
                 FindReferences find_references)
    : database_(std::move(database)), find_references_(find_references) {
    for (const Relation& relation : system_relations()) {
        all_.push_back(&relation);
        by_name_.emplace(std::pair<Oid, std::string_view>(relation.schema, relation.name),
                         &relation);
    }
    CatalogMaker(*this).make(sources);
}

std::string_view Catalog::schema_name(Oid schema) const {
    const auto found = std::ranges::find(schemas_, schema, &Object::oid);
    return found == schemas_.end() ? pgcatalog::schema_name(schema) : found->name;
}

Oid Catalog::find_schema(std::string_view name) const {
    if (name == names::kPublic) return kPublicSchema;
    const auto found = std::ranges::find(schemas_, name, &Object::name);
    return found == schemas_.end() ? pgcatalog::find_schema(name) : found->oid;
}

names::HasNamespace Catalog::has_namespace() const {
    return [this](const std::string& topic) { return namespaces_.contains(topic); };
}

names::Name Catalog::split(std::string_view topic) const {
    return names::name_of(topic, has_namespace());
}

names::ReferencingSql Catalog::references(std::string_view sql) const {
    return find_references_ != nullptr ? find_references_(sql)
                                       : names::ReferencingSql{std::string(sql)};
}

std::string Catalog::unbind(std::string_view sql, bool qualifies_public) const {
    const bool has_full_names = !namespaces_.empty() && sql.contains('.');
    const bool has_stored_objects = !namespaces_.empty() || !objects_.empty();
    if (!has_full_names && !(qualifies_public && has_stored_objects)) return std::string(sql);
    const auto needs_public = [&](const names::Reference& each) {
        if (!qualifies_public || each.kind == names::Kind::kRelation) return qualifies_public;
        const auto is_it = [&](const Object& object) {
            return object.schema == kPublicSchema && object.name == each.parts[0] &&
                   (object.topic->object_kind() == "function") ==
                       (each.kind == names::Kind::kFunction);
        };
        // In a created database, a stored object always has its prefix, so this one is built in.
        return database_.empty() && std::ranges::any_of(objects_, is_it);
    };
    return names::unbind(references(sql), has_namespace(), needs_public);
}

const Relation* Catalog::of_topic(std::string_view topic) const {
    const names::Name name = split(topic);
    const Relation* const found = find(find_schema(name.schema), name.object);
    return found != nullptr && found->topic == topic ? found : nullptr;
}

const Relation* Catalog::relation(Oid oid) const {
    if (const auto own = own_.find(oid); own != own_.end()) return &own->second;
    const auto& system = system_relations();
    const auto found = std::ranges::lower_bound(system, oid, {}, &Relation::oid);
    return found != system.end() && found->oid == oid ? &*found : nullptr;
}

const Relation* Catalog::find(Oid schema, std::string_view name) const {
    const auto found = by_name_.find({schema, name});
    return found == by_name_.end() ? nullptr : found->second;
}

const Constraint* Catalog::constraint(Oid oid) const {
    const auto found = constraint_places_.find(oid);
    return found == constraint_places_.end() ? nullptr : &constraints_[found->second];
}

const Relation* Catalog::owner_of(Oid oid) const {
    const auto found = owners_.find(oid);
    return found == owners_.end() ? nullptr : found->second;
}

}  // namespace dlog::pgcatalog
