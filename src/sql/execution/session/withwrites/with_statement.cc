#include "session/withwrites/with_statement.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "columnstore/result_file.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "duck/types/values.h"
#include "operators/held_writes.h"
#include "session/conflict_retries.h"
#include "session/constraint_checks.h"
#include "session/row_ids.h"
#include "session/running_query.h"
#include "session/session.h"
#include "session/statement.h"
#include "statements/parser/fragments.h"
#include "tables/catalog.h"
#include "tables/plan_copies.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

constexpr const char* kWithRowsName = "dlog_with_rows";
constexpr const char* kDuplicateWithName = "42712";
constexpr std::size_t kWithQueriesMax = 1000;

using PartValues = std::span<const std::optional<std::string>>;

struct WithPart {
    std::string name = {};  ///< empty for the main statement
    std::string text = {};
    std::unique_ptr<DuckStatement> statement = nullptr;
    /// The earlier parts whose names occur in this one.
    std::vector<std::size_t> inputs = {};
    /// Whether the part writes, or a part that runs may read it.
    bool is_run = false;
    /// Null while the part has not run.
    RowsPtr rows = nullptr;
};

/// While it exists, `dlog_with_rows(n)` returns the rows of part n. It frees them at its end.
class PartsScope {
  public:
    struct State : duckdb::ClientContextState {
        std::vector<WithPart>* parts = nullptr;
    };
    static State& state_of(duckdb::ClientContext& context) {
        return *context.registered_state->GetOrCreate<State>(kWithRowsName);
    }

    PartsScope(duckdb::ClientContext& context, std::vector<WithPart>& parts)
        : state_(state_of(context)) {
        state_.parts = &parts;
    }
    PartsScope(const PartsScope&) = delete;
    PartsScope& operator=(const PartsScope&) = delete;
    ~PartsScope() {
        for (WithPart& part : *std::exchange(state_.parts, nullptr)) part.rows.reset();
    }

  private:
    State& state_;
};

struct PartRowsData : duckdb::TableFunctionData {
    RowsPtr rows;
};

struct PartRowsScan : duckdb::GlobalTableFunctionState {
    duckdb::ColumnDataScanState position;
};

duckdb::unique_ptr<duckdb::FunctionData> bind_part_rows(duckdb::ClientContext& context,
                                                        duckdb::TableFunctionBindInput& input,
                                                        duckdb::vector<duckdb::LogicalType>& types,
                                                        duckdb::vector<std::string>& names) {
    const std::vector<WithPart>* const parts = PartsScope::state_of(context).parts;
    const auto number = input.inputs.at(0).IsNull() ? -1 : input.inputs[0].GetValue<std::int64_t>();
    if (parts == nullptr || number < 0 || number >= std::ssize(*parts))
        raise(sqlstate::kUndefinedFunction,
              std::string("function ") + kWithRowsName + "() does not exist");
    const WithPart& part = (*parts)[static_cast<std::size_t>(number)];
    if (part.statement->columns().empty())
        reject("WITH query " + ddl::quoted(part.name) + " does not have a RETURNING clause");
    types = part.statement->column_types();
    for (const contract::Column& column : part.statement->columns()) names.push_back(column.name);
    duckdb::QueryResult::DeduplicateColumns(names);
    auto data = duckdb::make_uniq<PartRowsData>();
    data->rows = part.rows;
    return data;
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_part_rows(
    duckdb::ClientContext& /*context*/, duckdb::TableFunctionInitInput& input) {
    const RowsPtr& rows = input.bind_data->Cast<PartRowsData>().rows;
    if (!rows) reject("a WITH query cannot be read before it has run");
    auto scan = duckdb::make_uniq<PartRowsScan>();
    rows->InitializeScan(scan->position, duckdb::ColumnDataScanProperties::DISALLOW_ZERO_COPY);
    return scan;
}

void scan_part_rows(duckdb::ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                    duckdb::DataChunk& out) {
    input.bind_data->Cast<PartRowsData>().rows->Scan(
        input.global_state->Cast<PartRowsScan>().position, out);
}

/// Returns `"name"(columns) AS (query)`.
std::string defined_as(const parser::WithQuery& named, const std::string& query) {
    const std::string aliases = named.columns.empty() ? "" : '(' + named.columns + ')';
    return ddl::quoted(named.name) + aliases + " AS (" + query + ')';
}

bool has_on_conflict(const WithPart& part) {
    const duckdb::SQLStatement& parsed = part.statement->parsed();
    return parsed.type == duckdb::StatementType::INSERT_STATEMENT &&
           parsed.Cast<duckdb::InsertStatement>().on_conflict_info != nullptr;
}

class WithStatement : public contract::Statement {
  public:
    WithStatement(DuckSession& session, const ClientSql& sql, const parser::WithWrites& clause)
        : session_(session), sql_(sql) {
        const PartsScope scope(session.context(), parts_);
        for (std::size_t i = 0; i <= clause.queries.size(); ++i) add_part(clause, i);
        for (std::size_t i = parts_.size(); i-- > 0;)
            for (const std::size_t input : parts_[i].inputs)
                parts_[input].is_run = parts_[input].is_run || parts_[i].is_run;
    }

    std::string_view tag() const override { return parts_.back().statement->tag(); }
    std::span<const contract::Column> parameters() const override { return parameters_; }
    std::span<const contract::Column> columns() const override {
        return parts_.back().statement->columns();
    }

    contract::Result<std::unique_ptr<contract::Rows>> run(PartValues values) override {
        try {
            session_.expect_no_failure();
            session_.expect_writable(std::string(tag()));
            check_value_count(parameters_.size(), values.size());
            std::unique_ptr<contract::Rows> rows;
            run_in_transaction(session_, [&] {
                rows.reset();
                const PartsScope scope(session_.context(), parts_);
                for (const WithPart& part : parts_) {
                    check_target(part);
                    if (part.is_run) part.statement->add_row_ids(sql_.text);
                }
                write_rows_checked(
                    session_, [&] { rows = run_parts(values); },
                    std::ranges::any_of(parts_, has_on_conflict));
            });
            return rows;
        } catch (const std::exception& thrown) {
            session_.note_failure();
            // A position would refer to the text of a part.
            contract::Error error = error_from(duckdb::ErrorData(thrown), {});
            error.position = 0;
            return std::unexpected(std::move(error));
        }
    }

  private:
    /// Prepares the WITH query with this index, or the main statement after the last one.
    void add_part(const parser::WithWrites& clause, std::size_t index) {
        const parser::WithQuery main{.name = "", .body = clause.main, .is_write = true};
        const parser::WithQuery& query =
            index < clause.queries.size() ? clause.queries[index] : main;
        WithPart part{.name = query.name, .is_run = query.is_write};
        const std::set<std::string> names = identifiers_in(query.body);
        std::vector<std::string> definitions;
        for (std::size_t i = 0; i < clause.queries.size(); ++i) {
            const parser::WithQuery& other = clause.queries[i];
            if (i < index && equal_ignoring_case(other.name, query.name))
                raise(kDuplicateWithName,
                      "WITH query name " + ddl::quoted(query.name) + " specified more than once");
            if (!names.contains(lower_ascii(other.name))) continue;
            if (clause.is_recursive && (i > index || (i == index && query.is_write)))
                reject("a WITH RECURSIVE that writes cannot refer to " + ddl::quoted(other.name) +
                           " before the end of its definition",
                       "Reorder or rename the WITH queries.");
            if (i >= index) continue;
            part.inputs.push_back(i);
            definitions.push_back(defined_as(other, "SELECT * FROM " + std::string(kWithRowsName) +
                                                        '(' + std::to_string(i) + ')'));
        }
        part.text = parser::with_definitions(
            definitions, query.is_write ? query.body
                                        : (clause.is_recursive ? "WITH RECURSIVE " : "WITH ") +
                                              defined_as(query, query.body) + " SELECT * FROM " +
                                              ddl::quoted(query.name));
        part.statement = prepare_part(part.text, query.body);
        add_parameters(part);
        check_conflict_clause(part);
        parts_.push_back(std::move(part));
    }

    /// `body` is the part of `text` that the client wrote.
    std::unique_ptr<DuckStatement> prepare_part(const std::string& text, const std::string& body) {
        std::unique_ptr<DuckStatement> statement;
        try {
            statement = DuckStatement::prepare(session_, sql_.with_text(text));
        } catch (const std::exception& thrown) {
            contract::Error error = error_from(duckdb::ErrorData(thrown), text);
            const std::uint32_t position = std::exchange(error.position, 0);
            const std::size_t at = character_position(text, position - 1) - text.rfind(body);
            if (position == 0 || at > body.size() || !sql_.text.contains(body)) raise(error);
            raise(error, sql_.text.find(body) + at);
        }
        if (statement->parsed().type != duckdb::StatementType::SELECT_STATEMENT &&
            write_target_of(statement->parsed()).table.empty())
            raise(sqlstate::kSyntaxError,
                  "WITH must be followed by SELECT, INSERT, UPDATE, DELETE or MERGE");
        return statement;
    }

    /// A parameter has the first type other than text that a part infers for it.
    void add_parameters(const WithPart& part) {
        const auto own = part.statement->parameters();
        if (own.size() > parameters_.size()) parameters_.resize(own.size());
        for (const auto& [name, number] : part.statement->parsed().named_param_map) {
            if (number == 0 || !part.text.contains('$' + std::to_string(number)))
                reject("a statement that writes inside WITH needs numbered parameters, such as $1");
            contract::Column& known = parameters_.at(number - 1);
            if (known.type == contract::Type::kText && !known.is_list) known = own[number - 1];
        }
    }

    /// Unlike other reads, PostgreSQL's ON CONFLICT sees the changes of the parts that have run.
    /// Only a part with RETURNING can be forced to run first.
    void check_conflict_clause(const WithPart& part) const {
        if (!has_on_conflict(part)) return;
        const std::string table = write_target_of(part.statement->parsed()).table;
        for (const WithPart& earlier : parts_) {
            const duckdb::SQLStatement& parsed = earlier.statement->parsed();
            const bool only_adds =
                parsed.type == duckdb::StatementType::INSERT_STATEMENT && !has_on_conflict(earlier);
            if (!only_adds && !earlier.statement->columns().empty() &&
                equal_ignoring_case(write_target_of(parsed).table, table))
                reject("ON CONFLICT cannot follow a WITH query that changes and returns rows of " +
                           ddl::quoted(table),
                       "Run them as separate statements of one transaction.");
        }
    }

    /// Writes to a temporary table can be neither held nor undone for a restart.
    void check_target(const WithPart& part) const {
        const WriteTarget target = write_target_of(part.statement->parsed());
        const std::string& schema = target.schema;
        const std::string& table = target.table;
        if (table.empty() || schema == LogCatalog::kDatabase ||
            schema == LogCatalog::kRecordsSchema)
            return;
        duckdb::ClientContext& context = session_.context();
        context.RunFunctionInTransaction([&] {
            const duckdb::EntryLookupInfo lookup(duckdb::CatalogType::TABLE_ENTRY, table);
            if (duckdb::Catalog::GetEntry(context, INVALID_CATALOG, schema, lookup).temporary)
                reject("a statement that writes inside WITH cannot change the temporary table " +
                           ddl::quoted(table),
                       "Run the writes as separate statements.");
        });
    }

    std::unique_ptr<contract::Rows> run_parts(PartValues values) {
        HeldWrites writes(session_.context());
        std::unique_ptr<contract::Rows> rows;
        for (WithPart& part : parts_) {
            if (!part.is_run) continue;
            // Starting a query clears a pending interrupt.
            if (session_.context().IsInterrupted()) throw duckdb::InterruptException();
            writes.begin_part();
            const PartValues own = values.first(part.statement->parameters().size());
            if (&part == &parts_.back())
                rows = value_or_raise(part.statement->run(own));
            else if (part.statement->columns().empty())
                value_or_raise(part.statement->run(own));
            else
                write_checked(session_, part.statement->parsed(), [&] { keep_rows(part, own); });
        }
        writes.apply();
        return rows;
    }

    void keep_rows(WithPart& part, PartValues values) {
        duckdb::ClientContext& context = session_.context();
        auto rows = std::make_shared<duckdb::ColumnDataCollection>(
            duckdb::BufferManager::GetBufferManager(context), part.statement->column_types());
        const auto query = part.statement->start_query(values);
        while (const auto chunk = value_or_raise(query->next()))
            append_cast(context, *rows, *chunk);
        part.rows = std::move(rows);
    }

    DuckSession& session_;
    const ClientSql sql_;
    /// The WITH queries in order, then the main statement.
    std::vector<WithPart> parts_;
    std::vector<contract::Column> parameters_;
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_with_writes(DuckSession& session,
                                                         const parser::WithWrites& clause,
                                                         const ClientSql& sql) {
    if (clause.queries.size() > kWithQueriesMax)
        raise(sqlstate::kProgramLimitExceeded, "a WITH clause that writes can have at most " +
                                                   std::to_string(kWithQueriesMax) + " queries");
    return std::make_unique<WithStatement>(session, sql, clause);
}

void add_with_rows_function(duckdb::DatabaseInstance& database) {
    add_table_function(database, {kWithRowsName,
                                  {duckdb::LogicalType::BIGINT},
                                  scan_part_rows,
                                  bind_part_rows,
                                  start_part_rows});
}

}  // namespace dlog::duck
