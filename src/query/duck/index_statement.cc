#include "duck/index_statement.h"

#include <algorithm>
#include <set>
#include <utility>

#include <duckdb/parser/expression/function_expression.hpp>

#include "base/ascii.h"
#include "base/quotes.h"
#include "duck/column_layout.h"
#include "duck/errors.h"
#include "duck/index_command.h"
#include "duck/missing_entries.h"
#include "duck/retries.h"
#include "duck/session.h"
#include "duck/statement.h"
#include "duck/table_indexes.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogType;
using engine::TopicPtr;

/// PostgreSQL cuts the names that it makes to so many bytes.
constexpr std::size_t kNameBytesMost = 63;

TopicPtr find_table(engine::Log& log, const std::string& name) {
    TopicPtr topic = value_or_raise(log.find(name));
    if (!topic) explain_missing(log, duckdb::EntryLookupInfo(CatalogType::TABLE_ENTRY, name));
    return topic;
}

template <class Condition>
void drop_if(engine::Log& log, const TopicPtr& topic, const Condition& is_dropped) {
    auto indexes = declared_indexes(*topic);
    if (std::erase_if(indexes, is_dropped) > 0)
        value_or_raise(log.set_indexes(topic, schema::indexes_text(indexes)));
}

/// The names of these tables and of their indexes, in lower case.
std::set<std::string> names_in(const std::vector<TopicPtr>& topics) {
    std::set<std::string> names;
    for (const TopicPtr& topic : topics) {
        names.insert(lower_ascii(topic->name));
        if (topic->is_keyed()) names.insert(lower_ascii(key_index_name(*topic)));
        for (const auto& index : declared_indexes(*topic)) names.insert(lower_ascii(index.name));
    }
    return names;
}

/// Takes one character of UTF-8 off the end.
void shorten(std::string& text) {
    while (text.size() > 1 && (text.back() & 0xC0) == 0x80) text.pop_back();
    text.pop_back();
}

/// `sales_city_idx`, or `sales_city_idx1` if that is taken (PostgreSQL's ChooseIndexName).
std::string choose_name(std::string table, const schema::Index& index,
                        const std::set<std::string>& taken) {
    std::string columns = index.label;
    for (const auto& column : index.columns) columns += (columns.empty() ? "" : "_") + column.name;
    for (int number = 0;; ++number) {
        const std::string end = number == 0 ? "_idx" : "_idx" + std::to_string(number);
        while (table.size() + 1 + columns.size() + end.size() > kNameBytesMost)
            shorten(table.size() > columns.size() ? table : columns);
        std::string name = table + '_' + columns + end;
        if (!taken.contains(lower_ascii(name))) return name;
    }
}

/// Throws if the table cannot have an index of this column. Spells its name as the table does.
void check_column(duckdb::ClientContext& context, const engine::Topic& topic,
                  schema::IndexColumn& column) {
    const engine::Field* const field = topic.find_field(column.name);
    if (field == nullptr && column.name.starts_with('_'))
        refuse("only declared columns can have an index, and \"" + column.name + "\" is none",
               "Filters on _partition, _offset and _timestamp need no index.");
    if (field == nullptr)
        raise({.sqlstate = "42703", .message = "column \"" + column.name + "\" does not exist"});
    column.name = field->name;
    duckdb::LogicalType type;
    context.RunFunctionInTransaction([&] { type = type_of(context, *field); });
    if (is_sortable(type) && !topic.is_keyed() && !fits_file(type))
        refuse(
            "an index of column \"" + column.name + "\" is not possible: column files have no " +
                field->type,
            "Declare it as BIGINT, DECIMAL(38,0) or TIMESTAMP, or give the table a PRIMARY KEY.");
    if (!is_sortable(type))
        refuse("an index of column \"" + column.name + "\" is not possible: its type is " +
                   field->type,
               "Numbers, texts, dates, timestamps, UUID, BOOLEAN and BLOB can have an index.");
}

void check_index(duckdb::ClientContext& context, const engine::Topic& topic, schema::Index& index) {
    if (!topic.view.empty())
        refuse("a view can have no index", "Make the index of the table that the view reads.");
    if (!topic.is_keyed() && topic.fields.empty())
        refuse("a topic without declared columns can have no index",
               "Declare them with: dlog topic infer TOPIC --apply. Filters on _partition, _offset "
               "and _timestamp need no index.");
    if (!topic.is_keyed() && !may_have_files(topic))
        refuse("this topic can have no index, since it has no column files",
               "It needs a PRIMARY KEY if it is compacted or encrypted, has columns=never, or more "
               "than 1,000 columns.");
    if (!topic.is_keyed() && sorted_columns(topic).size() >= kSortedMost)
        raise({.sqlstate = "54000",
               .message = "a topic without a PRIMARY KEY can have indexes of at most " +
                          std::to_string(kSortedMost) + " columns",
               .hint = "Drop one that is not needed."});
    if (index.columns.size() > schema::kIndexColumnsMost)
        raise({.sqlstate = "54011",
               .message = "cannot use more than " + std::to_string(schema::kIndexColumnsMost) +
                          " columns in an index"});
    if (index.kind != schema::kPropertyIndex) {
        for (schema::IndexColumn& column : index.columns) check_column(context, topic, column);
    } else if (topic.model != "graph") {
        raise({.sqlstate = "42809",
               .message = '"' + topic.name + "\" is no graph that CREATE GRAPH has made"});
    }
}

std::string cypher_name(const std::string& name) {
    return in_quotes(name, '`');
}

class IndexStatement : public engine::Statement {
  public:
    IndexStatement(DuckSession& session, IndexCommand command, std::size_t parameter_count)
        : session_(session), command_(std::move(command)), parameters_(parameter_count) {}

    std::string_view tag() const override {
        return command_.is_drop ? "DROP INDEX" : "CREATE INDEX";
    }
    std::span<const engine::Column> parameters() const override { return parameters_; }
    std::span<const engine::Column> columns() const override { return {}; }

    engine::Result<std::unique_ptr<engine::Rows>> run(
        std::span<const std::optional<std::string>> /*values*/) override {
        try {
            session_.expect_no_failure();
            session_.expect_writable(std::string(tag()));
            std::optional<schema::Index> made;
            run_in_transaction(session_, [&] {
                if (command_.is_drop) return drop();
                made = create();
            });
            if (made && made->kind == schema::kPropertyIndex) read_properties(*made);
            return std::make_unique<NoRows>(0);
        } catch (const std::exception& thrown) {
            session_.note_failure();
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }

  private:
    engine::Log& log() const { return log_of(session_.context()); }

    /// The tables among whose indexes a name is looked for.
    std::vector<TopicPtr> scope() const {
        if (command_.is_cypher) return {find_table(log(), command_.table)};
        return value_or_raise(log().topics());
    }

    /// Returns nothing if such an index is there, and the statement says IF NOT EXISTS.
    std::optional<schema::Index> create() {
        const TopicPtr topic = find_table(log(), command_.table);
        schema::Index index = command_.index;
        check_index(session_.context(), *topic, index);
        auto indexes = declared_indexes(*topic);
        // Neo4j has no two indexes of the same properties.
        const auto twin = std::ranges::find_if(indexes, [&](const schema::Index& other) {
            return command_.is_cypher && other.label == index.label &&
                   other.columns == index.columns;
        });
        if (twin != indexes.end()) {
            if (command_.is_optional) return std::nullopt;
            raise({.sqlstate = "42P07",
                   .message = "index \"" + twin->name +
                              "\" already covers these properties of :" + index.label,
                   .hint = "Add IF NOT EXISTS, or drop that index first."});
        }
        const std::set<std::string> taken = names_in(value_or_raise(log().topics()));
        if (index.name.empty()) index.name = choose_name(topic->name, index, taken);
        if (taken.contains(lower_ascii(index.name))) {
            // In Cypher, IF NOT EXISTS asks only about the graph's own indexes.
            if (command_.is_optional && names_in(scope()).contains(lower_ascii(index.name)))
                return std::nullopt;
            raise({.sqlstate = "42P07",
                   .message = "relation \"" + index.name + "\" already exists",
                   .hint = "Choose another name: all tables, graphs and indexes share the names."});
        }
        indexes.push_back(index);
        value_or_raise(log().set_indexes(topic, schema::indexes_text(indexes)));
        return index;
    }

    /// The first search for a property makes its index, so this one spares a later one the wait.
    /// It may fail, as for a user who may not read the graph, and that must not end a transaction.
    void read_properties(const schema::Index& index) {
        if (session_.transaction() != engine::TransactionState::kNone) return;
        for (const schema::IndexColumn& property : index.columns) {
            const std::string query = "MATCH (n:" + cypher_name(index.label) + " {" +
                                      cypher_name(property.name) + ": ''}) RETURN count(n)";
            const auto search = session_.prepare("CALL cypher(" + in_quotes(command_.table, '\'') +
                                                 ", " + in_quotes(query, '\'') + ')');
            if (!search || !(*search)->run({})) return;
        }
    }

    /// Returns null if no table has the index, and the statement says IF EXISTS.
    TopicPtr find_owner(const std::vector<TopicPtr>& topics, const std::string& name) const {
        std::vector<TopicPtr> owners;
        for (const TopicPtr& topic : topics)
            for (const schema::Index& index : declared_indexes(*topic))
                if (equal_ignoring_case(index.name, name)) owners.push_back(topic);
        if (owners.size() == 1) return owners[0];
        if (owners.size() > 1)
            raise({.sqlstate = "42P09",
                   .message = "both \"" + owners[0]->name + "\" and \"" + owners[1]->name +
                              "\" have an index \"" + name + '"',
                   .hint = "Take its line out of the setting \"indexes\" of the topic."});
        for (const TopicPtr& topic : topics)
            if (topic->is_keyed() && equal_ignoring_case(key_index_name(*topic), name))
                raise({.sqlstate = "2BP01",
                       .message = "cannot drop index " + name + " because the PRIMARY KEY of " +
                                  topic->name + " requires it"});
        if (command_.is_optional) return nullptr;
        raise({.sqlstate = "42704", .message = "index \"" + name + "\" does not exist"});
    }

    /// If one of the names is wrong, no index is dropped.
    void drop() {
        const std::vector<TopicPtr> topics = scope();
        std::set<TopicPtr> owners;
        std::set<std::string> names;
        for (const std::string& name : command_.names) {
            if (auto owner = find_owner(topics, name)) owners.insert(std::move(owner));
            names.insert(lower_ascii(name));
        }
        for (const TopicPtr& topic : owners)
            drop_if(log(), topic, [&](const schema::Index& index) {
                return names.contains(lower_ascii(index.name));
            });
    }

    DuckSession& session_;
    const IndexCommand command_;
    /// Clients send the parameters of Cypher with each query. No command uses them.
    const std::vector<engine::Column> parameters_;
};

bool is_temporary(duckdb::ClientContext& context, const IndexCommand& command) {
    const duckdb::EntryLookupInfo lookup(
        command.is_drop ? CatalogType::INDEX_ENTRY : CatalogType::TABLE_ENTRY,
        command.is_drop ? command.names.at(0) : command.table);
    bool is_found = false;
    context.RunFunctionInTransaction([&] {
        is_found = static_cast<bool>(
            duckdb::Catalog::GetCatalog(context, TEMP_CATALOG)
                .GetEntry(context, DEFAULT_SCHEMA, lookup, duckdb::OnEntryNotFound::RETURN_NULL));
    });
    return is_found;
}

}  // namespace

std::unique_ptr<engine::Statement> prepare_index_statement(DuckSession& session,
                                                           const std::string& text) {
    auto command = read_sql_index_command(text);
    if (!command) return nullptr;
    session.expect_no_failure();
    if (is_temporary(session.context(), *command)) return nullptr;
    if (command->refusal) raise(*command->refusal);
    return std::make_unique<IndexStatement>(session, *std::move(command), 0);
}

std::unique_ptr<engine::Statement> prepare_index_statement(DuckSession& session,
                                                           const duckdb::CallStatement& statement) {
    const auto& call = statement.function->Cast<duckdb::FunctionExpression>();
    if (!equal_ignoring_case(call.function_name, "cypher") || call.children.size() < 2)
        return nullptr;
    const auto text_at = [&](std::size_t place) {
        const duckdb::ParsedExpression& argument = *call.children[place];
        return argument.GetExpressionClass() == duckdb::ExpressionClass::CONSTANT
                   ? argument.Cast<duckdb::ConstantExpression>().value.ToString()
                   : "";
    };
    auto command = read_cypher_index_command(text_at(0), text_at(1));
    if (!command || command->table.empty()) return nullptr;
    if (command->refusal) raise(*command->refusal);
    return std::make_unique<IndexStatement>(session, *std::move(command),
                                            statement.named_param_map.size());
}

void drop_indexes_of(engine::Log& log, const std::string& table, const std::string& column) {
    drop_if(log, find_table(log, table), [&](const schema::Index& index) {
        return index.label.empty() && std::ranges::any_of(index.columns, [&](const auto& one) {
                   return equal_ignoring_case(one.name, column);
               });
    });
}

}  // namespace dlog::duck
