/// One prepared statement, which is bound anew each time it runs: topics may have changed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "duck/duckdb.h"
#include "operators/entity_statement.h"
#include "operators/point_statement.h"
#include "session/windows.h"
#include "contract/engine.h"

namespace dlog::duck {

class DuckSession;

/// The answer of a statement that returns no rows.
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
    /// A user's functions and operators are PostgreSQL's, and the engine's are DuckDB's.
    enum class Author : std::uint8_t { kUser, kEngine };

    /// Throws DuckDB's exceptions.
    static std::unique_ptr<DuckStatement> prepare(DuckSession& session, const std::string& text,
                                                  Author author = Author::kUser);

    std::string_view tag() const override { return tag_; }
    std::span<const contract::Column> parameters() const override { return parameters_; }
    std::span<const contract::Column> columns() const override { return columns_; }
    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override;
    contract::Result<std::unique_ptr<contract::Rows>> run_as_file(
        contract::FileFormat format, std::span<const std::optional<std::string>> values) override;

    /// The statement as DuckDB gets it, with what a live query needs to vary it.
    const duckdb::SQLStatement& parsed() const { return *parsed_; }
    bool has_plain_names() const { return has_plain_names_; }
    /// The window by which its outermost SELECT groups.
    std::optional<Window> take_window() { return std::move(window_); }

  private:
    explicit DuckStatement(DuckSession& session) : session_(session) {}

    /// These two return false if the statement needs a plan.
    bool describe_point();
    bool describe_entity();
    void plan();
    /// Finds the types of the parameters and of the columns.
    void describe();
    void describe_parameters(const duckdb::Planner& planner);
    /// Describes the statement by what stands around its parameters (translate/operand_types.h). Returns
    /// false if that does not say the types of all columns.
    bool describe_typed(const std::set<std::string>& texts);
    /// Describes the columns with a value for each parameter, which `value_of` makes.
    void describe_valued(duckdb::Value (*value_of)(const duckdb::LogicalType& type));
    void describe_columns(const duckdb::Planner& planner);
    /// Turns what `start` throws into an error.
    template <class Start>
    contract::Result<std::unique_ptr<contract::Rows>> guarded(const Start& start);
    /// Reads the parameters, in the order of their numbers. Throws if the statement may not run.
    std::vector<duckdb::Value> read(std::span<const std::optional<std::string>> values);
    /// Calls `once`, which returns its error, until there is none. Throws an error that another run
    /// would not help against.
    void repeat(const std::function<std::optional<duckdb::ErrorData>()>& once);
    std::unique_ptr<contract::Rows> start(std::span<const std::optional<std::string>> values);
    std::unique_ptr<contract::Rows> start_with(const std::vector<duckdb::Value>& parameters);
    /// Null if DuckDB has to run the statement.
    std::unique_ptr<contract::Rows> run_point(const std::vector<duckdb::Value>& parameters);
    /// One attempt of `run_point`, within a transaction. Throws.
    std::unique_ptr<contract::Rows> rows_without_plan(const std::vector<duckdb::Value>& parameters);
    duckdb::unique_ptr<duckdb::QueryResult> query(const std::vector<duckdb::Value>& parameters);
    /// With `only_as_described`, returns null and runs nothing if the columns seem to be others.
    duckdb::unique_ptr<duckdb::QueryResult> execute(const std::vector<duckdb::Value>& parameters,
                                                    bool only_as_described);
    /// Whether the answer has the columns that the client was told. Values may change a type, as
    /// NULL does, so only `expect_same_columns` is sure that a table has changed.
    bool is_as_described(const duckdb::BaseQueryResult& answer) const;
    /// Throws if the statement would be described otherwise today.
    void expect_same_columns();
    /// The names of the parameters of that type.
    std::set<std::string> parameters_of(duckdb::LogicalTypeId type) const;

    DuckSession& session_;
    std::string text_;
    duckdb::unique_ptr<duckdb::SQLStatement> parsed_;
    std::unique_ptr<PointStatement> point_;    ///< null for most statements
    std::unique_ptr<EntityStatement> entity_;  ///< likewise
    std::optional<Window> window_;
    std::string tag_;
    bool is_writing_ = false;
    /// As `SessionState::has_plain_names`.
    bool has_plain_names_ = false;
    std::vector<contract::Column> parameters_;
    std::vector<duckdb::LogicalType> parameter_types_;
    std::vector<contract::Column> columns_;
    duckdb::vector<duckdb::LogicalType> column_types_;
};

}  // namespace dlog::duck
