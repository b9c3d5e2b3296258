#include "pgcatalog/engine/catalog_sources.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <iterator>
#include <limits>
#include <set>
#include <thread>
#include <utility>

#include <duckdb/catalog/catalog_entry/index_catalog_entry.hpp>
#include <duckdb/catalog/catalog_entry/view_catalog_entry.hpp>
#include <duckdb/parser/constraints/list.hpp>
#include <duckdb/parser/expression/between_expression.hpp>
#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>
#include <duckdb/planner/binder.hpp>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/sql_normal_form.h"
#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "ddl/recorded_columns.h"
#include "duck/statement_walk.h"
#include "schema/comments.h"
#include "schema/foreign_sql.h"
#include "schema/live.h"
#include "statements/live/definition.h"
#include "tables/column_origins.h"
#include "tables/transaction.h"
#include "translate/postgres_sql.h"
#include "translate/scopes/present_names.h"
#include "translate/statement_rules.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogType;
using duckdb::ConstraintType;
using pgcatalog::RelationSource;
using schema::ConstraintKind;

contract::Field catalog_field(const std::string& name, const duckdb::LogicalType& type) {
    return {name, type == duckdb::LogicalType::VARCHAR ? "TEXT" : type.ToString()};
}

std::vector<contract::Field> catalog_fields(const duckdb::vector<std::string>& names,
                                            const duckdb::vector<duckdb::LogicalType>& types) {
    std::vector<contract::Field> fields;
    for (std::size_t i = 0; i < names.size(); ++i)
        fields.push_back(catalog_field(names[i], types.at(i)));
    return fields;
}

// ---- Temporary tables

/// DuckDB's constraints are unnamed, so they get the names that PostgreSQL would generate.
void add_rule(const duckdb::TableCatalogEntry& table, const duckdb::Constraint& constraint,
              contract::Topic& topic, std::vector<schema::Constraint>& rules) {
    if (constraint.type == ConstraintType::NOT_NULL) {
        topic.fields.at(constraint.Cast<duckdb::NotNullConstraint>().index.index).is_required =
            true;
    } else if (constraint.type == ConstraintType::CHECK) {
        const auto count =
            std::ranges::count(rules, ConstraintKind::kCheck, &schema::Constraint::kind);
        rules.push_back(
            {.name = topic.name + "_check" + (count == 0 ? "" : std::to_string(count)),
             .condition = constraint.Cast<duckdb::CheckConstraint>().expression->ToString()});
    } else if (constraint.type == ConstraintType::UNIQUE) {
        const auto& unique = constraint.Cast<duckdb::UniqueConstraint>();
        std::vector<std::string> columns;
        for (const duckdb::LogicalIndex column : unique.GetLogicalIndexes(table.GetColumns())) {
            columns.push_back(topic.fields.at(column.index).name);
            topic.fields[column.index].is_key |= unique.IsPrimaryKey();
        }
        const bool is_key = unique.IsPrimaryKey();
        rules.push_back(
            {.name = topic.name + (is_key ? "_pkey" : '_' + joined(columns, "_") + "_key"),
             .kind = is_key ? ConstraintKind::kPrimaryKey : ConstraintKind::kUnique,
             .columns = columns});
    } else if (constraint.type == ConstraintType::FOREIGN_KEY) {
        const auto& key = constraint.Cast<duckdb::ForeignKeyConstraint>();
        if (key.info.type == duckdb::ForeignKeyType::FK_TYPE_PRIMARY_KEY_TABLE) return;
        rules.push_back({.name = topic.name + '_' + joined(key.fk_columns, "_") + "_fkey",
                         .kind = ConstraintKind::kForeignKey,
                         .columns = key.fk_columns,
                         .table = key.info.table.empty() ? topic.name : key.info.table,
                         .table_columns = key.pk_columns});
    }
}

contract::Topic topic_of(const duckdb::TableCatalogEntry& table,
                         std::vector<schema::Constraint> rules) {
    contract::Topic topic{.name = table.name};
    std::vector<schema::Comment> comments;
    if (!table.comment.IsNull()) comments.push_back({"table", "", table.comment.ToString()});
    for (const auto& column : table.GetColumns().Logical()) {
        auto& field = topic.fields.emplace_back(catalog_field(column.Name(), column.Type()));
        if (const auto type = declared_type_of(table, column.Name()); !type.empty())
            field.type = type;
        if (column.HasDefaultValue()) field.default_value = column.DefaultValue().ToString();
        if (!column.Comment().IsNull())
            comments.push_back({"column", column.Name(), column.Comment().ToString()});
    }
    for (const auto& constraint : table.GetConstraints())
        add_rule(table, *constraint, topic, rules);
    topic.constraints = std::move(rules);
    topic.comments = std::move(comments);
    return topic;
}

schema::Constraint rule_of(const duckdb::IndexCatalogEntry& index) {
    schema::Constraint rule{.name = index.name,
                            .kind = ConstraintKind::kIndex,
                            .is_unique = index.IsUnique(),
                            .method = "btree"};
    for (const auto& key : index.parsed_expressions) rule.keys.push_back(key->ToString());
    return rule;
}

RelationSource temporary_source(contract::Topic topic) {
    return {.topic = std::make_shared<contract::Topic>(std::move(topic)), .is_temporary = true};
}

RelationSource source_of(const duckdb::ViewCatalogEntry& view) {
    const auto query = view.query->Copy();
    StatementWalk walk;
    walk.at_expression = [](const duckdb::unique_ptr<duckdb::ParsedExpression>& part) {
        if (part->GetExpressionClass() != duckdb::ExpressionClass::FUNCTION) return;
        std::string& name = part->Cast<duckdb::FunctionExpression>().function_name;
        name = std::string(plain_name(name));
    };
    walk.visit(*query);
    RelationSource source = temporary_source({.name = view.name, .view = query->ToString()});
    source.qualified_view = source.topic->view;
    const auto columns = view.GetColumnInfo();
    auto& fields = source.view_columns.emplace();
    if (columns) fields = catalog_fields(columns->names, columns->types);
    for (std::size_t i = 0; i < std::min(fields.size(), view.aliases.size()); ++i)
        fields[i].name = view.aliases[i];
    return source;
}

// ---- Views

/// A `Log` that serves only topic definitions, and rejects everything else.
class Definitions : public contract::Log {
    template <class T>
    using Result = contract::Result<T>;
    using Ranges = std::vector<std::vector<contract::OffsetRange>>;

    static std::unexpected<contract::Error> refused() {
        return contract::fail(sqlstate::kInsufficientPrivilege,
                              "the log is not accessible while describing views");
    }
    struct NoRecords : contract::Cursor, contract::Writer {
        Result<contract::RecordsPtr> next() override { return refused(); }
        Result<void> add(std::vector<contract::NewRecord> /*records*/) override {
            return refused();
        }
        Result<void> commit() override { return refused(); }
    };

  public:
    explicit Definitions(std::span<const RelationSource> sources) {
        for (const RelationSource& source : sources) topics_.push_back(source.topic);
    }

    Result<std::vector<contract::TopicPtr>> topics() override { return topics_; }
    Result<contract::TopicPtr> find(std::string_view name) override {
        const auto found = std::ranges::find(topics_, name, &contract::Topic::name);
        return found == topics_.end() ? nullptr : *found;
    }
    Result<Ranges> ranges(std::span<const contract::TopicPtr>) override { return refused(); }
    Result<contract::SnapshotRanges> ranges_at(std::span<const contract::TopicPtr>,
                                               const std::optional<contract::Snapshot>&) override {
        return refused();
    }
    Result<std::vector<std::int64_t>> first_at(const contract::TopicPtr&, std::int64_t) override {
        return refused();
    }
    std::unique_ptr<contract::Cursor> read(contract::Scan) override {
        return std::make_unique<NoRecords>();
    }
    Result<bool> still_has(const contract::TopicPtr&, std::int32_t,
                           const contract::ReadMark&) override {
        return refused();
    }
    std::unique_ptr<contract::Writer> write() override { return std::make_unique<NoRecords>(); }
    Result<void> create(contract::NewTopic) override { return refused(); }
    Result<void> drop(const contract::TopicPtr&) override { return refused(); }
    Result<void> alter(const contract::TopicPtr&, contract::TopicChange) override {
        return refused();
    }
    Result<void> delete_before(const contract::TopicEnds&) override { return refused(); }
    Result<void> check_create(const contract::NewTopic&) override { return refused(); }
    Result<void> check_drop(const contract::TopicPtr&) override { return refused(); }
    Result<void> check_alter(const contract::TopicPtr&, contract::TopicChange) override {
        return refused();
    }

  private:
    std::vector<contract::TopicPtr> topics_;
};

/// Interrupts `watched` when `asking` is interrupted, or after one second without progress.
class Watchdog {
  public:
    Watchdog(duckdb::ClientContext& watched, duckdb::ClientContext& asking)
        : thread_([this, &watched, &asking](const std::stop_token& stop) {
              constexpr std::chrono::milliseconds kTick(50);
              constexpr int kTicksMax = 20;
              std::mutex mutex;
              std::condition_variable_any stopped;
              std::unique_lock lock(mutex);
              while (!stopped.wait_for(lock, stop, kTick, [&] { return stop.stop_requested(); }))
                  if (++ticks_ > kTicksMax || asking.IsInterrupted()) watched.Interrupt();
          }) {}

    void note_progress() { ticks_ = 0; }

  private:
    std::atomic<int> ticks_ = 0;
    std::jthread thread_;
};

constexpr const char* kDescribing = "dlog_describes_views";

/// Estimates how many copies of one expression the binder may make. It copies an expression to each
/// reference to its alias, the operand of BETWEEN to both comparisons, and columns to each star.
class CopyEstimate {
  public:
    double of(duckdb::SelectStatement& query) && {
        StatementWalk walk;
        walk.at_expression = [this](const StatementWalk::ExpressionPtr& part) { add(*part); };
        walk.at_table = [this](const StatementWalk::TablePtr& table) { add(*table); };
        walk.visit(query);
        for (const std::string& alias : aliases_)
            copies_ *= std::max(references_[alias] + qualifiers_[alias], 1.0);
        for (const std::string& row : row_names_) copies_ *= std::max(references_[row], 1.0);
        return copies_;
    }

  private:
    void add(const duckdb::ParsedExpression& part) {
        using enum duckdb::ExpressionClass;
        if (part.HasAlias()) aliases_.push_back(part.GetAlias());
        const duckdb::ExpressionClass kind = part.GetExpressionClass();
        if (kind == COLUMN_REF) {
            const auto& names = part.Cast<duckdb::ColumnRefExpression>().column_names;
            ++references_[names.back()];
            // In `a.b`, `a` may be the alias of a struct.
            for (std::size_t i = 0; i + 1 < names.size(); ++i) ++qualifiers_[names[i]];
        }
        if (kind == STAR || kind == POSITIONAL_REFERENCE) copies_ *= 2;
        if (kind != BETWEEN) return;
        const auto& operand = *part.Cast<duckdb::BetweenExpression>().input;
        if (operand.GetExpressionClass() == COLUMN_REF)
            add(operand);
        else
            copies_ *= 2;
    }

    void add(const duckdb::TableRef& table) {
        using enum duckdb::TableReferenceType;
        if (table.type == PIVOT || table.type == SHOW_REF)
            copies_ = std::numeric_limits<double>::infinity();
        if (table.type == SUBQUERY)
            row_names_.push_back(table.alias.empty() ? "unnamed_subquery" : table.alias);
        std::ranges::copy(table.column_name_alias, std::back_inserter(aliases_));
    }

    double copies_ = 1;
    std::vector<std::string> aliases_;
    /// A reference to a subquery is a struct of all its columns.
    std::vector<std::string> row_names_;
    duckdb::case_insensitive_map_t<double> references_;
    duckdb::case_insensitive_map_t<double> qualifiers_;
};

/// Finds the tables that a view's query reads. If the query is not a SELECT, the topic is not a
/// view. Any user who may create a topic can write a query whose binding takes forever and cannot
/// be interrupted, so this returns true only if binding is certain to be fast.
bool read_query(RelationSource& source) {
    constexpr double kCopiesMax = 1000;
    const auto normal = normalize_sql(source.topic->view);
    const auto shown = normal ? schema::self_contained(*normal) : std::nullopt;
    const std::string text = shown.value_or("SELECT 'the text of this view cannot be shown'");
    source.qualified_view = text;
    if (!shown || !schema::is_small_query(text)) {
        source.view_columns.emplace();
        return false;
    }
    const bool is_plain = schema::is_plain_query(text);
    if (!is_plain) source.view_columns.emplace();
    double copies = 1;
    std::set<std::size_t, std::greater<>> bare_names;
    try {
        const PostgresSql sql(text);
        const auto query = duckdb::CreateViewInfo::ParseSelect(sql.for_parser());
        StatementWalk walk;
        walk.at_table = [&](StatementWalk::TablePtr& ref) {
            if (ref->type != duckdb::TableReferenceType::BASE_TABLE) return;
            const auto& table = ref->Cast<duckdb::BaseTableRef>();
            if (walk.is_cte_reference(table) ||
                pgcatalog::find_system_relation("pg_catalog", table.table_name))
                return;
            source.reads.push_back(table.table_name);
            if (table.schema_name.empty() && table.query_location.IsValid())
                bare_names.insert(
                    std::min<std::size_t>(table.query_location.GetIndex(), text.size()));
        };
        walk.visit(*query);
        source.view_columns.emplace();
        if (is_plain) {
            sql.translate(*query);
            copies = CopyEstimate().of(*query);
        }
    } catch (const std::exception&) {
        return false;
    }
    for (const std::size_t place : bare_names) source.qualified_view.insert(place, "public.");
    return is_plain && copies <= kCopiesMax;
}

/// A materialized view's columns are already known. This schema-qualifies the tables in its query.
void read_live_query(RelationSource& source) {
    auto definition = live::read_definition(source.topic->live.query).value_or(live::Definition());
    RelationSource plain{.topic = std::make_shared<const contract::Topic>(
                             contract::Topic{.name = "", .view = definition.query})};
    read_query(plain);
    definition.query = plain.qualified_view;
    source.qualified_view = live::query_text(definition);
    // The default is left out, so that PostgreSQL accepts the dump of an ordinary view.
    definition.options.skips_errors = false;
    for (const auto& [name, value] : live::option_values(definition.options))
        source.options.push_back(name + '=' + value);
    for (const schema::LiveInput& input : source.topic->live.inputs)
        source.reads.push_back(input.topic);
}

/// SQL that cannot follow a rename is shown as it was written.
void use_present_names(duckdb::ClientContext& context, std::span<RelationSource> sources) {
    std::map<std::string, contract::TopicPtr> topics;
    for (const RelationSource& source : sources) topics.emplace(source.topic->name, source.topic);
    const auto find = [&](const std::string& name) {
        const auto found = topics.find(name);
        return found == topics.end() ? nullptr : found->second;
    };
    for (RelationSource& source : sources) {
        if (context.IsInterrupted()) throw duckdb::InterruptException();
        source.stored = source.topic;
        try {
            source.topic = with_present_names(source.stored, find);
        } catch (const std::exception&) {
            source.stored.reset();
        }
    }
}

/// Returns no columns if the query fails to bind.
std::vector<contract::Field> columns_of(duckdb::ClientContext& context, const std::string& view) {
    std::vector<contract::Field> fields;
    // Bind like a normal statement: first without the columns `key`, `timestamp` and so on.
    for (const bool has_plain_names : {false, true}) {
        SessionState::of(context)->has_plain_names = has_plain_names;
        try {
            context.RunFunctionInTransaction([&] {
                const auto select =
                    duckdb::CreateViewInfo::ParseSelect("FROM public." + in_quotes(view, '"'));
                const auto bound = duckdb::Binder::CreateBinder(context)->Bind(
                    static_cast<duckdb::SQLStatement&>(*select));
                fields = catalog_fields(bound.names, bound.types);
            });
            break;
        } catch (const std::exception& thrown) {
            if (duckdb::ErrorData(thrown).Type() != duckdb::ExceptionType::BINDER) break;
        }
    }
    return fields;
}

}  // namespace

void add_temporary_sources(duckdb::ClientContext& context, std::vector<RelationSource>& sources) {
    auto& schema = duckdb::Catalog::GetSchema(context, TEMP_CATALOG, DEFAULT_SCHEMA);
    std::map<std::string, std::vector<schema::Constraint>> indexes;
    schema.Scan(context, CatalogType::INDEX_ENTRY, [&](duckdb::CatalogEntry& entry) {
        const auto& index = entry.Cast<duckdb::IndexCatalogEntry>();
        indexes[index.GetTableName()].push_back(rule_of(index));
    });
    // This scan also returns views.
    schema.Scan(context, CatalogType::TABLE_ENTRY, [&](duckdb::CatalogEntry& entry) {
        sources.push_back(entry.type == CatalogType::VIEW_ENTRY
                              ? source_of(entry.Cast<duckdb::ViewCatalogEntry>())
                              : temporary_source(topic_of(entry.Cast<duckdb::TableCatalogEntry>(),
                                                          indexes[entry.name])));
    });
    for (const auto& [name, sequence] : SessionState::of(context)->temporary_sequences)
        sources.push_back(temporary_source({.name = name, .sequence = sequence.first}));
}

void describe_views(duckdb::ClientContext& context, std::span<RelationSource> topics) {
    use_present_names(context, topics);
    for (RelationSource& source : topics)
        if (source.topic->is_materialized() && source.topic->view.empty()) read_live_query(source);
    std::vector<RelationSource*> views;
    for (RelationSource& source : topics)
        if (!source.topic->view.empty() && read_query(source)) views.push_back(&source);
    for (RelationSource& source : topics)
        if (source.view_columns) source.view_columns = ddl::recorded_columns(*source.topic);
    // Skip views that read other views: if each reads the next twice, binding takes exponential
    // time.
    const auto is_view = [&](const std::string& name) {
        return std::ranges::any_of(topics, [&](const RelationSource& other) {
            return !other.topic->view.empty() && equal_ignoring_case(other.topic->name, name);
        });
    };
    std::erase_if(views, [&](const RelationSource* view) {
        return std::ranges::any_of(view->reads, is_view);
    });
    if (views.empty()) return;

    const duckdb::Connection connection(*context.db);
    duckdb::ClientContext& other = *connection.context;
    const auto state = duckdb::make_shared_ptr<SessionState>();
    state->log = std::make_shared<Definitions>(topics);
    state->views = SessionState::of(context)->views;
    state->is_describing = true;
    other.registered_state->Insert(SessionState::kName, state);
    other.registered_state->Insert(kDescribing,
                                   duckdb::make_shared_ptr<duckdb::ClientContextState>());
    define_types(other, TEMP_CATALOG);
    Watchdog watchdog(other, context);
    for (RelationSource* view : views) {
        watchdog.note_progress();
        other.ClearInterrupt();
        view->view_columns = columns_of(other, view->topic->name);
        if (context.IsInterrupted()) throw duckdb::InterruptException();
    }
}

bool is_describing_views(duckdb::ClientContext& context) {
    return context.registered_state->Get<duckdb::ClientContextState>(kDescribing) != nullptr;
}

}  // namespace dlog::duck
