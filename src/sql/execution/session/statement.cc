#include "session/statement.h"

#include <algorithm>
#include <utility>

#include <duckdb/common/type_visitor.hpp>

#include "base/joined.h"
#include "base/sqlstate.h"
#include "columnstore/result_file.h"
#include "ddl/rewrites.h"
#include "direct/deferred_lock.h"
#include "direct/direct_select.h"
#include "duck/errors.h"
#include "duck/types/numeric.h"
#include "duck/types/session_client.h"
#include "duck/types/values.h"
#include "operators/held_writes.h"
#include "operators/keyed_scan.h"
#include "operators/row_locks.h"
#include "operators/upserts.h"
#include "session/conflict_constraint.h"
#include "session/conflict_retries.h"
#include "session/conflict_subqueries.h"
#include "session/constraint_checks.h"
#include "session/correlated_limits.h"
#include "session/declared_types.h"
#include "session/generated_targets.h"
#include "session/group_by_key.h"
#include "session/postgres_names.h"
#include "session/row_ids.h"
#include "session/running_query.h"
#include "session/session.h"
#include "session/short_inserts.h"
#include "session/transaction_block.h"
#include "statements/parser/lock_clauses.h"
#include "tables/catalog.h"
#include "tables/char_padding.h"
#include "tables/misfit_counts.h"
#include "tables/written_rows.h"
#include "translate/column_names.h"
#include "translate/expansion_limit.h"
#include "translate/lock_markers.h"
#include "translate/operand_types.h"
#include "translate/parameter_types.h"
#include "translate/parsing.h"
#include "translate/postgres_sql.h"
#include "translate/statement_rules.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using contract::Result;
using duckdb::StatementType;

DeepLists deep_lists_of(duckdb::ClientContext& context) {
    return client_of(context) != nullptr ? DeepLists::kArrays : DeepLists::kJson;
}

contract::Column column_for(DuckSession& session, const std::string& name,
                            const duckdb::LogicalType& type) {
    return column_of(name, type, deep_lists_of(session.context()));
}

/// Returns the highest parameter number. A statement need not use all lower numbers.
std::size_t count_parameters(const duckdb::SQLStatement& statement) {
    constexpr std::size_t kParametersMax = 65'535;
    std::size_t count = 0;
    for (const auto& [name, number] : statement.named_param_map)
        count = std::max<std::size_t>(count, number);
    if (count > kParametersMax)
        raise(sqlstate::kProgramLimitExceeded, "a statement can have at most 65535 parameters");
    return count;
}

/// Streams the rows of a running statement.
class DuckRows : public contract::Rows {
  public:
    /// Values are returned as `types`, which were described to the client.
    DuckRows(std::unique_ptr<RunningQuery> query, duckdb::vector<duckdb::LogicalType> types,
             std::span<const contract::Column> columns)
        : query_(std::move(query)),
          view_(std::move(types), deep_lists_of(query_->context())),
          lengths_(padded_lengths(columns)) {}

    Result<const contract::Chunk*> next() override {
        auto rows = query_->next();
        if (!rows) return std::unexpected(std::move(rows).error());
        if (!*rows) return nullptr;
        try {
            pad_columns(**rows, lengths_);
            return &view_.show(query_->context(), *std::move(rows));
        } catch (const std::exception& thrown) {
            return std::unexpected(query_->fail(duckdb::ErrorData(thrown)));
        }
    }

    std::uint64_t affected() const override { return 0; }

  private:
    std::unique_ptr<RunningQuery> query_;
    ChunkView view_;
    const std::vector<std::size_t> lengths_;
};

/// The result of a SELECT that ran without a plan.
class OneChunk : public contract::Rows {
  public:
    OneChunk(duckdb::ClientContext& context, duckdb::unique_ptr<duckdb::DataChunk> rows,
             duckdb::vector<duckdb::LogicalType> types)
        : view_(std::move(types), deep_lists_of(context)),
          chunk_(rows->size() == 0 ? nullptr : &view_.show(context, std::move(rows))) {}
    Result<const contract::Chunk*> next() override { return std::exchange(chunk_, nullptr); }
    std::uint64_t affected() const override { return 0; }

  private:
    ChunkView view_;
    const contract::Chunk* chunk_;
};

std::string_view object_keyword(duckdb::CatalogType type) {
    switch (type) {
        case duckdb::CatalogType::VIEW_ENTRY:
            return "VIEW";
        case duckdb::CatalogType::SCHEMA_ENTRY:
            return "SCHEMA";
        case duckdb::CatalogType::INDEX_ENTRY:
            return "INDEX";
        case duckdb::CatalogType::SEQUENCE_ENTRY:
            return "SEQUENCE";
        case duckdb::CatalogType::TYPE_ENTRY:
            return "TYPE";
        case duckdb::CatalogType::MACRO_ENTRY:
        case duckdb::CatalogType::TABLE_MACRO_ENTRY:
            return "FUNCTION";
        default:
            return "TABLE";
    }
}

/// PostgreSQL 15 §55.7, CommandComplete.
std::string tag_of(const duckdb::SQLStatement& statement) {
    switch (statement.type) {
        case StatementType::INSERT_STATEMENT:
            return "INSERT";
        case StatementType::UPDATE_STATEMENT:
            return "UPDATE";
        case StatementType::DELETE_STATEMENT:
            return "DELETE";
        case StatementType::MERGE_INTO_STATEMENT:
            return "MERGE";
        case StatementType::SET_STATEMENT:
            return statement.Cast<duckdb::SetStatement>().set_type == duckdb::SetType::RESET
                       ? "RESET"
                       : "SET";
        case StatementType::EXPLAIN_STATEMENT:
            return "EXPLAIN";
        case StatementType::PREPARE_STATEMENT:
            return "PREPARE";
        case StatementType::ALTER_STATEMENT:
            return "ALTER TABLE";
        case StatementType::CREATE_STATEMENT: {
            const auto& info = *statement.Cast<duckdb::CreateStatement>().info;
            if (info.type == duckdb::CatalogType::TABLE_ENTRY &&
                info.Cast<duckdb::CreateTableInfo>().query)
                return "SELECT";
            return "CREATE " + std::string(object_keyword(info.type));
        }
        case StatementType::DROP_STATEMENT: {
            const auto& info = *statement.Cast<duckdb::DropStatement>().info;
            if (info.type == duckdb::CatalogType::PREPARED_STATEMENT) return "DEALLOCATE";
            return "DROP " + std::string(object_keyword(info.type));
        }
        case StatementType::TRANSACTION_STATEMENT:
            switch (statement.Cast<duckdb::TransactionStatement>().info->type) {
                case duckdb::TransactionType::COMMIT:
                    return "COMMIT";
                case duckdb::TransactionType::ROLLBACK:
                    return "ROLLBACK";
                default:
                    return "BEGIN";
            }
        default:
            return "SELECT";
    }
}

/// Whether the INSERT has ON CONFLICT DO NOTHING, but its table has no unique key. DuckDB rejects
/// that.
bool cannot_conflict(duckdb::ClientContext& context, const duckdb::InsertStatement& insert) {
    const auto& clause = insert.on_conflict_info;
    if (!clause || clause->action_type != duckdb::OnConflictAction::NOTHING ||
        !clause->indexed_columns.empty())
        return false;
    bool has_no_key = false;
    context.RunFunctionInTransaction([&] {
        LogTable* const table = find_log_table(context, insert.schema, insert.table);
        has_no_key = table != nullptr && table->GetStorageInfo(context).index_info.empty();
    });
    return has_no_key;
}

/// Redirects an INSERT that lists record fields, such as INSERT INTO events (_key, user_id), to the
/// schema in which they are ordinary columns.
void name_all_columns(duckdb::ClientContext& context, duckdb::InsertStatement& insert) {
    const bool is_topic =
        insert.schema.empty() || insert.schema == "main" || insert.schema == "public";
    const auto topic = is_topic ? value_or_raise(log_of(context).find(insert.table)) : nullptr;
    if (!topic || !topic->view.empty()) return;
    if (topic->is_keyless_table() && cannot_conflict(context, insert))
        insert.on_conflict_info.reset();
    if (topic->is_keyed()) return;
    if (insert.on_conflict_info && topic->is_stream())
        reject("ON CONFLICT is not possible: \"" + topic->name + "\" is a stream",
               ddl::conversion_hint(topic->name));
    const auto is_field = [&](const std::string& name) {
        return topic->find_field(name) != nullptr;
    };
    if (std::ranges::all_of(insert.columns, is_field)) return;
    for (std::string& name : insert.columns)
        if (!is_field(name) && !name.starts_with('_')) name.insert(0, 1, '_');
    insert.schema = LogCatalog::kRecordsSchema;
}

/// Returns 1 cast to `type`, or NULL if the cast fails.
duckdb::Value some_value(const duckdb::LogicalType& type) {
    duckdb::Value value;
    std::string reason;
    const bool fits = duckdb::Value("1").DefaultTryCastAs(type, value, &reason, true);
    return fits ? value : duckdb::Value(type);
}

duckdb::SQLStatement& only_statement(duckdb::Parser& parser) {
    if (parser.statements.size() != 1)
        raise(sqlstate::kSyntaxError, "cannot prepare more than one statement at a time");
    return *parser.statements[0];
}

bool is_same_column(const contract::Column& first, const contract::Column& second) {
    return first.name == second.name && first.type == second.type &&
           first.is_list == second.is_list;
}

}  // namespace

DuckStatement::DuckStatement(DuckSession& session, ClientSql sql)
    : session_(session), sql_(std::move(sql)) {}
DuckStatement::~DuckStatement() = default;

std::unique_ptr<DuckStatement> DuckStatement::prepare(DuckSession& session,
                                                      const ClientSql& written, Author author) {
    std::unique_ptr<DuckStatement> statement(new DuckStatement(session, written));
    duckdb::Parser parser(session.context().GetParserOptions());
    if (author == Author::kEngine) {
        parse_with_keyword_retry(parser, written.text);
        statement->analyze(parser, nullptr);
        return statement;
    }
    const PostgresSql sql(written.text);
    const auto unlocked = value_or_raise(parser::with_lock_clauses_blanked(sql.for_parser()));
    parse_with_keyword_retry(parser, unlocked ? *unlocked : sql.for_parser());
    const std::string located = only_statement(parser).query =
        sql.located_text(only_statement(parser));
    statement->has_locking_clause_ = unlocked.has_value();
    try {
        statement->analyze(parser, &sql);
    } catch (const std::exception& thrown) {
        if (located.size() == sql.for_parser().size()) throw;
        raise_without_quotes(duckdb::ErrorData(thrown), located, sql.for_parser());
    }
    return statement;
}

void DuckStatement::analyze(duckdb::Parser& parser, const PostgresSql* sql) {
    auto& context = session_.context();
    duckdb::SQLStatement& tree = only_statement(parser);
    const bool is_transaction = tree.type == StatementType::TRANSACTION_STATEMENT;
    if (!is_transaction) session_.expect_no_failure();
    check_kind(tree);
    tag_ = tag_of(tree);
    if (has_locking_clause_) mark_lock_clauses(tree);
    cast_parameters(tree, sql_.parameter_types);
    resolve_names(context, tree, sql != nullptr ? SqlOrigin::kClient : SqlOrigin::kEngine,
                  sql_.names.get());
    if (sql != nullptr) sql->translate(tree);
    if (!is_transaction) {
        check_temporary_objects(context, tree);
        // Some PRAGMAs become a SELECT.
        context.PreprocessStatements(parser.statements);
        check_kind(only_statement(parser));
    }
    parsed_ = std::move(parser.statements[0]);
    resolve_conflict_constraint(context, *parsed_);
    resolve_overriding(context, *parsed_);
    if (has_locking_clause_) read_row_locks(context, *parsed_, unlocked_tables_);
    if (!is_transaction && describe_lookup()) return;
    if (sql_.text.contains('\'')) infer_literal_types(*parsed_);
    if (may_have_windows(sql_.text)) window_ = expand_windows(context, *parsed_);
    if (parsed_->type == StatementType::INSERT_STATEMENT)
        name_all_columns(context, parsed_->Cast<duckdb::InsertStatement>());
    if (!is_transaction) plan();
    declare_parameters(parameters_, *parsed_);
    if (has_locking_clause_ || !columns_without_length(columns_, column_types_).empty()) return;
    plan_key_ = sql_.text + '\0' + joined(sql_.parameter_types) + '\0' +
                (sql_.names ? sql_.names->fingerprint() : "");
    direct_ = recognize_select({plan_key_, *parsed_, parameter_types_, column_types_});
}

bool DuckStatement::describe_lookup() {
    auto& context = session_.context();
    session_.state().has_plain_names = false;
    session_.state().is_describing = true;
    std::unique_ptr<DirectLookup> lookup;
    context.RunFunctionInTransaction([&] {
        lookup = recognize_lookup(context, *parsed_, session_.handlers().read_triple_pattern);
    });
    if (!lookup) return false;
    is_writing_ = lookup->is_writing;
    parameter_types_ = lookup->parameter_types;
    for (const auto& type : parameter_types_) parameters_.push_back(column_for(session_, "", type));
    declare_parameters(parameters_, *parsed_);
    shown_types_ = column_types_ = lookup->types;
    const auto names = column_names(*parsed_, lookup->names);
    for (std::size_t i = 0; i < names.size(); ++i)
        columns_.push_back(column_for(session_, names[i], column_types_[i]));
    for (std::size_t i = 0; i < lookup->declared_types.size(); ++i)
        declare(columns_[i], lookup->declared_types[i]);
    direct_ = std::move(lookup);
    return true;
}

/// Binds without the aliases `key`, `timestamp` and so on first, so that the statement's own names
/// take precedence.
void DuckStatement::plan() {
    const auto bind = [&](bool with_plain_names) {
        has_plain_names_ = with_plain_names;
        session_.state().has_plain_names = with_plain_names;
        session_.state().is_describing = true;
        session_.context().RunFunctionInTransaction([&] { describe(); });
    };
    try {
        bind(false);
    } catch (const std::exception& thrown) {
        const duckdb::ErrorData error(thrown);
        if (error.Type() != duckdb::ExceptionType::BINDER) throw;
        if (list_leading_columns(session_.context(), *parsed_, error)) return plan();
        if (complete_groups(session_.context(), *parsed_, error)) return plan();
        bind(true);
    }
}

void DuckStatement::describe() {
    duckdb::Planner planner(session_.context());
    try {
        planner.CreatePlan(hide_conflict_subqueries(parsed_->Copy()));
    } catch (const std::exception& thrown) {
        auto other = without_parameter_limits(*parsed_, thrown);
        if (!other) throw;
        std::swap(parsed_, other);
        try {
            describe();
        } catch (...) {
            parsed_ = std::move(other);
            throw;
        }
        parsed_ = std::move(other);
        return;
    }
    describe_parameters(planner);
    if (planner.properties.bound_all_parameters) return describe_columns(planner);
    // Parameters of unknown type default to text, as in PostgreSQL.
    if (describe_typed({}) || describe_typed(parameters_of(duckdb::LogicalTypeId::VARCHAR))) return;
    // Table functions need values to bind. With NULLs, DuckDB cannot infer the types of columns
    // computed from them, so NULL is only the fallback.
    try {
        describe_valued(some_value);
    } catch (const std::exception&) {
        describe_valued([](const duckdb::LogicalType& type) { return duckdb::Value(type); });
    }
}

void DuckStatement::describe_valued(duckdb::Value (*value_of)(const duckdb::LogicalType& type)) {
    duckdb::Planner planner(session_.context());
    for (const auto& [name, number] : parsed_->named_param_map)
        planner.parameter_data.emplace(
            name, duckdb::BoundParameterData(value_of(parameter_types_.at(number - 1))));
    planner.CreatePlan(hide_conflict_subqueries(parsed_->Copy()));
    describe_columns(planner);
}

void DuckStatement::describe_parameters(const duckdb::Planner& planner) {
    parameters_.clear();
    parameter_types_.assign(count_parameters(*parsed_), duckdb::LogicalType::VARCHAR);
    for (const auto& [name, number] : parsed_->named_param_map) {
        const auto found = planner.value_map.find(name);
        if (number == 0 || number > parameter_types_.size() || found == planner.value_map.end())
            continue;
        if (const auto& type = found->second->return_type;
            type.IsValid() && type.id() != duckdb::LogicalTypeId::UNKNOWN)
            parameter_types_[number - 1] = type;
    }
    for (const auto& type : parameter_types_) parameters_.push_back(column_for(session_, "", type));
}

bool DuckStatement::describe_typed(const std::set<std::string>& texts) {
    auto typed = parsed_->Copy();
    const auto names = infer_parameter_types(*typed, texts);
    duckdb::Planner planner(session_.context());
    try {
        planner.CreatePlan(hide_conflict_subqueries(std::move(typed)));
    } catch (const std::exception&) {
        return false;  // For example DATE + $1: two dates cannot be added.
    }
    describe_parameters(planner);
    for (const std::string& name : names) {
        const auto number = parsed_->named_param_map.at(name);
        if (number == 0 || number > parameter_types_.size()) continue;
        auto& type = parameter_types_[number - 1];
        // The parameter may have a larger scale than the column, as in price * $1.
        if (type.id() == duckdb::LogicalTypeId::DECIMAL) type = numeric_type();
    }
    const bool is_known =
        planner.plan && std::ranges::none_of(planner.types, [](const auto& type) {
            return duckdb::TypeVisitor::Contains(type, duckdb::LogicalTypeId::UNKNOWN);
        });
    if (is_known) describe_columns(planner);
    return is_known;
}

std::set<std::string> DuckStatement::parameters_of(duckdb::LogicalTypeId type) const {
    std::set<std::string> names;
    for (const auto& [name, number] : parsed_->named_param_map)
        if (number > 0 && number <= parameter_types_.size() &&
            parameter_types_[number - 1].id() == type)
            names.insert(name);
    return names;
}

void DuckStatement::describe_columns(const duckdb::Planner& planner) {
    const bool is_only_explained = parsed_->type == StatementType::EXPLAIN_STATEMENT &&
                                   parsed_->Cast<duckdb::ExplainStatement>().explain_type !=
                                       duckdb::ExplainType::EXPLAIN_ANALYZE;
    is_writing_ = !is_only_explained && !planner.properties.modified_databases.empty();
    columns_.clear();
    column_types_.clear();
    if (planner.properties.return_type != duckdb::StatementReturnType::QUERY_RESULT) return;
    // The protocol counts columns in 16 bits.
    if (planner.names.size() > INT16_MAX)
        raise(sqlstate::kTooManyColumns, "a result can have at most 32767 columns");
    const auto names = column_names(*parsed_, planner.names);
    shown_types_ = client_of(session_.context()) == nullptr
                       ? planner.types
                       : types_for_postgres(planner.types, planner.plan.get());
    for (std::size_t i = 0; i < names.size(); ++i)
        columns_.push_back(column_for(session_, names[i], shown_types_[i]));
    declare_columns(columns_, *parsed_, planner.plan.get());
    column_types_ = planner.types;
}

template <class Start>
Result<std::unique_ptr<contract::Rows>> DuckStatement::guarded(const Start& start) {
    try {
        return start();
    } catch (const std::exception& thrown) {
        session_.note_failure();
        return std::unexpected(error_from(duckdb::ErrorData(thrown), sql_.text));
    }
}

Result<std::unique_ptr<contract::Rows>> DuckStatement::run(
    std::span<const std::optional<std::string>> values) {
    return guarded([&] {
        auto rows = start(values);
        if (parsed_->type != StatementType::TRANSACTION_STATEMENT &&
            parsed_->type != StatementType::SET_STATEMENT)
            session_.block().end_query();
        return rows;
    });
}

Result<std::unique_ptr<contract::Rows>> DuckStatement::run_as_file(
    contract::FileFormat format, std::span<const std::optional<std::string>> values) {
    if (columns_.empty()) return Statement::run_as_file(format, values);
    return guarded([&] {
        duckdb::vector<std::string> names;
        for (const contract::Column& column : columns_) names.push_back(column.name);
        auto writer = make_file_writer(session_.context(), format, std::move(names), column_types_);
        return file_rows(start_query(values), std::move(writer));
    });
}

std::unique_ptr<RunningQuery> DuckStatement::start_query(
    std::span<const std::optional<std::string>> values) {
    if (!unlocked_tables_.empty()) {
        const auto again = prepared_again();
        if (again->unlocked_tables_.empty()) return again->start_query(values);
        reject("cannot lock rows of \"" + unlocked_tables_[0] + "\" here: it has no PRIMARY KEY",
               "Run ALTER TABLE ... SET WITH ROWID first.");
    }
    auto running = std::make_unique<RunningQuery>(session_, query(read(values)), sql_.text);
    session_.block().end_query();
    return running;
}

std::vector<duckdb::Value> DuckStatement::read(std::span<const std::optional<std::string>> values) {
    session_.expect_no_failure();
    // CREATE TABLE AS has the tag of a SELECT.
    if (is_writing_)
        session_.expect_writable(tag_ == "SELECT" ? duckdb::StatementTypeToString(parsed_->type)
                                                  : tag_);
    check_value_count(parameter_types_.size(), values.size());
    std::vector<duckdb::Value> parameters;
    for (std::size_t i = 0; i < values.size(); ++i)
        parameters.push_back(parameter_of(session_.context(), values[i], parameter_types_[i]));
    return parameters;
}

void DuckStatement::repeat(const std::function<std::optional<duckdb::ErrorData>()>& once) {
    auto& state = session_.state();
    state.has_plain_names = has_plain_names_;
    state.is_describing = false;
    state.on_conflict = conflict_clause_of(session_.context(), *parsed_);
    run_until_done(session_, [&] {
        check_generated_targets(session_.context(), *parsed_);
        return once();
    });
}

std::unique_ptr<contract::Rows> DuckStatement::start(
    std::span<const std::optional<std::string>> values) {
    if (parsed_->type == StatementType::TRANSACTION_STATEMENT) {
        tag_ = value_or_raise(session_.run(parsed_->Cast<duckdb::TransactionStatement>()));
        return std::make_unique<NoRows>(0);
    }
    const auto parameters = read(values);
    if (!is_writing_ && !has_locking_clause_) return start_with(parameters);
    if (!unlocked_tables_.empty() || target_needing_row_ids(session_.context(), *parsed_, true))
        return start_with_row_ids(values);
    // DuckDB materializes all RETURNING rows before it returns the first.
    std::unique_ptr<contract::Rows> rows;
    const auto run_checked = [&] {
        write_checked(session_, *parsed_, [&] {
            rows.reset();
            rows = start_with(parameters);
        });
    };
    has_locking_clause_ ? run_in_block(session_, StatementKind::kLocking, run_checked)
                        : run_checked();
    return rows;
}

void DuckStatement::add_row_ids(std::string_view whole) {
    auto& context = session_.context();
    std::vector<std::string> tables = unlocked_tables_;
    if (auto target = target_needing_row_ids(context, *parsed_, whole == sql_.text))
        tables.push_back(*std::move(target));
    for (const std::string& table : tables) {
        const contract::TopicPtr topic = value_or_raise(log_of(context).find(table));
        if (!topic || topic->is_keyed()) continue;
        expect_no_record_key(*topic, whole, has_plain_names_);
        give_row_ids(session_, table);
    }
}

std::unique_ptr<contract::Rows> DuckStatement::start_with_row_ids(
    std::span<const std::optional<std::string>> values) {
    std::unique_ptr<contract::Rows> rows;
    const auto kind = has_locking_clause_ ? StatementKind::kLocking : StatementKind::kComposite;
    run_in_block(session_, kind, [&] {
        rows.reset();
        add_row_ids(sql_.text);
        // Only a new parse tree locks the rows of the tables that had no ids.
        const auto again = unlocked_tables_.empty() ? nullptr : prepared_again();
        if (again && !again->unlocked_tables_.empty())
            raise(contract::outdated_definition(again->unlocked_tables_[0]));
        DuckStatement& statement = again ? *again : *this;
        const auto parameters = statement.read(values);
        write_checked(session_, *statement.parsed_, [&] {
            rows.reset();
            rows = statement.start_with(parameters);
        });
    });
    return rows;
}

std::unique_ptr<contract::Rows> DuckStatement::start_with(
    const std::vector<duckdb::Value>& parameters) {
    if (direct_ && !with_text_parameters(*parsed_, parameters))
        if (auto rows = run_direct(parameters)) return rows;
    std::optional<PaddedResultScope> padding;
    if (auto places = columns_without_length(columns_, column_types_); !places.empty())
        padding.emplace(session_.context(), std::move(places));
    auto result = query(parameters);
    padding.reset();
    if (result->properties.return_type == duckdb::StatementReturnType::QUERY_RESULT) {
        return std::make_unique<DuckRows>(
            std::make_unique<RunningQuery>(session_, std::move(result), sql_.text), shown_types_,
            columns_);
    }
    std::uint64_t affected = 0;
    if (const auto rows = result->Fetch(); rows && rows->size() > 0 && rows->ColumnCount() == 1 &&
                                           rows->data[0].GetType() == duckdb::LogicalType::BIGINT)
        affected = rows->GetValue(0, 0).GetValue<std::uint64_t>();
    return std::make_unique<NoRows>(affected);
}

std::unique_ptr<contract::Rows> DuckStatement::run_direct(
    const std::vector<duckdb::Value>& parameters) {
    auto& context = session_.context();
    std::unique_ptr<contract::Rows> rows;
    const bool is_whole_transaction = !session_.state().statement.is_running &&
                                      session_.transaction() == contract::TransactionState::kNone;
    const auto run_once = [&](std::optional<DeferredLock>& lock) {
        std::optional<DirectResult> result = direct_->run(context, parameters);
        if (!result) return;
        if (!result->rows) {
            if (result->changed && is_whole_transaction) lock.emplace(context, result->changed);
            rows = std::make_unique<NoRows>(result->changed ? 1 : 0);
            return;
        }
        pad_columns(*result->rows, padded_lengths(columns_));
        rows = std::make_unique<OneChunk>(context, std::move(result->rows), shown_types_);
    };
    repeat([&]() -> std::optional<duckdb::ErrorData> {
        rows.reset();
        try {
            // Cancel any query that the session has left open, as every DuckDB query does.
            context.CancelTransaction();
            std::optional<DeferredLock> lock;
            context.RunFunctionInTransaction([&] { run_once(lock); });
            return std::nullopt;
        } catch (const std::exception& thrown) {
            MisfitCounts::of(context).QueryEnd(context);
            return duckdb::ErrorData(thrown);
        }
    });
    // DuckDB has run no query, whose end would send the warnings.
    if (rows) MisfitCounts::of(context).QueryEnd(context);
    return rows;
}

duckdb::unique_ptr<duckdb::QueryResult> DuckStatement::query(
    const std::vector<duckdb::Value>& parameters) {
    if (auto result = execute(parameters, true)) return result;
    expect_same_columns();
    return execute(parameters, false);
}

duckdb::unique_ptr<duckdb::QueryResult> DuckStatement::execute(
    const std::vector<duckdb::Value>& parameters, bool only_as_described) {
    duckdb::case_insensitive_map_t<duckdb::BoundParameterData> named;
    for (const auto& [name, number] : parsed_->named_param_map)
        named.emplace(name, duckdb::BoundParameterData(parameters.at(number - 1)));
    const auto decimals = parameters_of(duckdb::LogicalTypeId::DECIMAL);
    // The client gets no row before all are locked, because the statement may be restarted.
    const bool is_buffered = has_locking_clause_ || HeldWrites::of(session_.context()) != nullptr;
    duckdb::QueryParameters options(!is_buffered);
    if (is_buffered) options.memory_type = duckdb::QueryResultMemoryType::BUFFER_MANAGED;
    duckdb::unique_ptr<duckdb::QueryResult> result;
    repeat([&]() -> std::optional<duckdb::ErrorData> {
        result.reset();
        auto statement = with_text_parameters(*parsed_, parameters);
        if (!statement) statement = parsed_->Copy();
        keep_digits(*statement, decimals);
        auto pending = session_.context().PendingQuery(
            hide_conflict_subqueries(std::move(statement)), named, options);
        if (pending->HasError()) return pending->GetErrorObject();
        if (only_as_described && !is_as_described(*pending)) return std::nullopt;
        result = result_of(*pending);
        if (result && !result->HasError()) return std::nullopt;
        return result ? result->GetErrorObject() : pending->GetErrorObject();
    });
    return result;
}

bool DuckStatement::is_as_described(const duckdb::BaseQueryResult& answer) const {
    if (answer.properties.return_type != duckdb::StatementReturnType::QUERY_RESULT) return true;
    if (answer.types.size() != columns_.size()) return false;
    const auto names = column_names(*parsed_, answer.names);
    for (std::size_t i = 0; i < columns_.size(); ++i) {
        const auto& type = answer.types[i] == column_types_[i] ? shown_types_[i] : answer.types[i];
        if (!is_same_column(column_for(session_, names[i], type), columns_[i])) return false;
    }
    return true;
}

void DuckStatement::expect_same_columns() {
    // Cancel the query that `execute` bound but did not run.
    session_.context().CancelTransaction();
    (void)prepared_again();
}

std::unique_ptr<DuckStatement> DuckStatement::prepared_again() {
    auto again = prepare(session_, sql_);
    if (!std::ranges::equal(again->columns_, columns_, is_same_column))
        // PostgreSQL's exact message: drivers match it and prepare the statement again.
        raise(sqlstate::kFeatureNotSupported, "cached plan must not change result type",
              "Prepare the statement again.");
    return again;
}

}  // namespace dlog::duck
