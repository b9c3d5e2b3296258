/// A prepared statement. It is rebound for every execution, because topics may have changed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "contract/engine.h"
#include "duck/duckdb.h"
#include "pgcatalog/engine/namespaces/client_names.h"
#include "session/windows.h"

namespace dlog::duck {

class DirectStatement;
class DuckSession;
class PostgresSql;
class RunningQuery;

/// The result of a statement that returns no rows.
class NoRows : public contract::Rows {
  public:
    explicit NoRows(std::uint64_t affected) : affected_(affected) {}
    contract::Result<const contract::Chunk*> next() override { return nullptr; }
    std::uint64_t affected() const override { return affected_; }

  private:
    std::uint64_t affected_;
};

class DuckStatement : public contract::Statement {
  public:
    /// Selects the dialect of functions and operators: PostgreSQL's for users, DuckDB's for the
    /// engine.
    enum class Author : std::uint8_t { kUser, kEngine };

    /// Throws DuckDB's exceptions.
    static std::unique_ptr<DuckStatement> prepare(DuckSession& session, const ClientSql& written,
                                                  Author author = Author::kUser);
    /// For a text that has full names.
    static std::unique_ptr<DuckStatement> prepare(DuckSession& session, const std::string& text,
                                                  Author author = Author::kUser) {
        return prepare(session, ClientSql{text}, author);
    }

    ~DuckStatement() override;

    std::string_view tag() const override { return tag_; }
    std::span<const contract::Column> parameters() const override { return parameters_; }
    std::span<const contract::Column> columns() const override { return columns_; }
    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override;
    contract::Result<std::unique_ptr<contract::Rows>> run_as_file(
        contract::FileFormat format, std::span<const std::optional<std::string>> values) override;
    /// Like `run` for a SELECT, but yields DuckDB's own chunks. Throws.
    std::unique_ptr<RunningQuery> start_query(std::span<const std::optional<std::string>> values);

    /// Gives hidden row ids to the tables without a PRIMARY KEY whose rows the statement changes or
    /// locks. `run` does that itself, unless the statement is a part of the statement `whole`. Call
    /// it within a statement of a transaction. Throws.
    void add_row_ids(std::string_view whole);

    /// The parse tree that DuckDB receives. Continuous queries derive their statements from it.
    const duckdb::SQLStatement& parsed() const { return *parsed_; }
    const duckdb::vector<duckdb::LogicalType>& column_types() const { return column_types_; }
    bool has_plain_names() const { return has_plain_names_; }
    /// Returns the window by which the outermost SELECT groups, if any.
    std::optional<Window> take_window() { return std::move(window_); }

  private:
    DuckStatement(DuckSession& session, ClientSql sql);

    /// Gives the parser's only statement PostgreSQL's meaning, and describes it. `sql` is null for
    /// the engine's own statements.
    void analyze(duckdb::Parser& parser, const PostgresSql* sql);
    /// Describes the statement if it is a `DirectLookup`. Returns false for any other.
    bool describe_lookup();
    void plan();
    /// Infers the types of the parameters and result columns.
    void describe();
    void describe_parameters(const duckdb::Planner& planner);
    /// Infers parameter types from their context (translate/operand_types.h). Returns false if the
    /// type of some result column remains unknown.
    bool describe_typed(const std::set<std::string>& texts);
    /// Describes the result columns by binding each parameter to a value from `value_of`.
    void describe_valued(duckdb::Value (*value_of)(const duckdb::LogicalType& type));
    void describe_columns(const duckdb::Planner& planner);
    /// Converts an exception from `start` to an error.
    template <class Start>
    contract::Result<std::unique_ptr<contract::Rows>> guarded(const Start& start);
    /// Parses the parameter values in numeric order. Throws if the statement is not allowed to run.
    std::vector<duckdb::Value> read(std::span<const std::optional<std::string>> values);
    /// Calls `once` until it returns no error. Throws an error that is not retriable.
    void repeat(const std::function<std::optional<duckdb::ErrorData>()>& once);
    std::unique_ptr<contract::Rows> start(std::span<const std::optional<std::string>> values);
    /// Adds row ids and runs the statement, in one transaction.
    std::unique_ptr<contract::Rows> start_with_row_ids(
        std::span<const std::optional<std::string>> values);
    /// Prepares the statement again. Throws if its result columns have changed.
    std::unique_ptr<DuckStatement> prepared_again();
    std::unique_ptr<contract::Rows> start_with(const std::vector<duckdb::Value>& parameters);
    /// Runs `direct_`. Returns null if DuckDB must run the statement.
    std::unique_ptr<contract::Rows> run_direct(const std::vector<duckdb::Value>& parameters);
    duckdb::unique_ptr<duckdb::QueryResult> query(const std::vector<duckdb::Value>& parameters);
    /// With `only_as_described`, returns null without running if the result columns seem to have
    /// changed.
    duckdb::unique_ptr<duckdb::QueryResult> execute(const std::vector<duckdb::Value>& parameters,
                                                    bool only_as_described);
    /// Whether the result has the columns that were described to the client. A parameter value such
    /// as NULL can change a type, so only `expect_same_columns` can confirm a schema change.
    bool is_as_described(const duckdb::BaseQueryResult& answer) const;
    /// Throws if preparing the statement now would yield different result columns.
    void expect_same_columns();
    /// The names of the parameters of that type.
    std::set<std::string> parameters_of(duckdb::LogicalTypeId type) const;

    DuckSession& session_;
    ClientSql sql_;
    /// Identifies the statement among those of the session, for `direct_`.
    std::string plan_key_;
    duckdb::unique_ptr<duckdb::SQLStatement> parsed_;
    /// Null if only DuckDB can run the statement.
    std::unique_ptr<DirectStatement> direct_;
    std::optional<Window> window_;
    std::string tag_;
    bool is_writing_ = false;
    bool has_locking_clause_ = false;
    /// The tables of locking clauses that had no row ids yet, so that `parsed_` does not lock them.
    std::vector<std::string> unlocked_tables_;
    /// See `SessionState::has_plain_names`.
    bool has_plain_names_ = false;
    std::vector<contract::Column> parameters_;
    std::vector<duckdb::LogicalType> parameter_types_;
    std::vector<contract::Column> columns_;
    duckdb::vector<duckdb::LogicalType> column_types_;
    /// The types in which the client gets the columns.
    duckdb::vector<duckdb::LogicalType> shown_types_;
};

}  // namespace dlog::duck
