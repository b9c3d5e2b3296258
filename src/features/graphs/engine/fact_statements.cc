#include "graphs/engine/fact_statements.h"

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/types/values.h"
#include "duck/vectors.h"
#include "graphs/engine/fact_json.h"
#include "graphs/sparql/fact_record.h"
#include "session/conflict_retries.h"
#include "session/session.h"
#include "session/statement.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using contract::Result;
using ParameterTexts = std::span<const std::optional<std::string>>;

/// Bounds the memory of one `facts_transact`: its changes, and the stored facts that it reads.
constexpr std::size_t kFactsMax = 100'000;
constexpr std::size_t kPeriodPiecesMax = 4 * kFactsMax;
constexpr std::size_t kFactBytesMax = std::size_t{64} << 20;

struct FactProcedure {
    std::string_view name;
    /// The positional arguments after the table.
    std::size_t argument_count;
    std::array<std::string_view, 2> options;
    const char* usage;
};
constexpr FactProcedure kTransact{"facts_transact", 1, {}, "'table', changes"};
constexpr FactProcedure kEntity{
    "facts_entity", 1, {"at", "valid_at"}, "'table', subject [, at => time] [, valid_at => time]"};
constexpr FactProcedure kHistory{
    "facts_history", 2, {"at"}, "'table', subject, predicate [, at => time]"};

/// A call's table, and its other arguments as SQL.
struct FactCall {
    FactCall(const FactProcedure& procedure, const duckdb::FunctionExpression& call) {
        bool is_valid = !call.children.empty() && is_constant(*call.children[0]);
        for (std::size_t i = 1; i < call.children.size(); ++i) {
            const std::string name = duckdb::StringUtil::Lower(call.children[i]->GetAlias());
            std::string sql = copy_of(*call.children[i])->ToString();
            if (name.empty())
                arguments.push_back(std::move(sql));
            else
                is_valid = is_valid && std::ranges::contains(procedure.options, name) &&
                           options.emplace(name, std::move(sql)).second;
        }
        if (!is_valid || arguments.size() != procedure.argument_count)
            raise(sqlstate::kUndefinedFunction, "invalid arguments of " + call.function_name,
                  "Write CALL " + call.function_name + '(' + procedure.usage + ").");
        table = call.children[0]->Cast<duckdb::ConstantExpression>().value.ToString();
    }

    std::string table;
    std::vector<std::string> arguments;
    std::map<std::string, std::string> options;
};

/// One row of a query's result.
struct FactCells {
    const contract::Chunk& chunk;
    std::size_t row;

    [[nodiscard]] std::optional<std::string> text(std::size_t column) const {
        if (chunk.columns[column].is_null_at(row)) return std::nullopt;
        return std::string(chunk.columns[column].at<std::string_view>(row));
    }
    [[nodiscard]] std::optional<std::int64_t> number(std::size_t column) const {
        if (chunk.columns[column].is_null_at(row)) return std::nullopt;
        return chunk.columns[column].at<std::int64_t>(row);
    }
    /// `column` has `periods`, and the next one `source`.
    [[nodiscard]] std::vector<facts::Period> periods(std::size_t column) const {
        return read_periods({text(column), text(column + 1)});
    }
};

/// Prepares a query whose first `text_count` columns are read as text. The table may have any
/// columns, since it need not come from CREATE FACTS.
std::unique_ptr<contract::Statement> prepare_fact_query(DuckSession& session,
                                                        const std::string& sql,
                                                        std::size_t text_count) {
    std::unique_ptr<contract::Statement> query = DuckStatement::prepare(session, sql);
    const auto columns = query->columns();
    for (std::size_t i = 0; i < columns.size(); ++i) {
        using enum contract::Type;
        const contract::Type type = columns[i].type;
        if (columns[i].is_list || (i < text_count ? type != kText && type != kJson
                                                  : type != kInt64 && type != kTimestampTz))
            raise(sqlstate::kDatatypeMismatch,
                  "the column " + columns[i].name + " does not have the type of CREATE FACTS");
    }
    return query;
}

// ---- facts_entity and facts_history

/// The text columns of their queries. `_timestamp` and `_offset` follow, and then `valid_at` for an
/// entity, or the offsets of the record and of its predecessor, each unless it is a tombstone.
enum FactInput : std::uint8_t {
    kPredicate,
    kObject,
    kAuthor,
    kPeriods,
    kOldPeriods = kPeriods + 2
};
constexpr std::size_t kEntityTexts = kOldPeriods;
constexpr std::size_t kHistoryTexts = kOldPeriods + 2;

const duckdb::child_list_t<duckdb::LogicalType>& fact_columns() {
    using enum duckdb::LogicalTypeId;
    static const duckdb::child_list_t<duckdb::LogicalType> columns = {
        {"predicate", VARCHAR},       {"object", VARCHAR},        {"removed", BOOLEAN},
        {"valid_from", TIMESTAMP_TZ}, {"valid_to", TIMESTAMP_TZ}, {"source", VARCHAR},
        {"author", VARCHAR},          {"time", TIMESTAMP_TZ},     {"offset", BIGINT}};
    return columns;
}

duckdb::vector<duckdb::LogicalType> fact_types() {
    return fact_columns() | std::views::values |
           std::ranges::to<duckdb::vector<duckdb::LogicalType>>();
}

duckdb::Value fact_text(const std::optional<std::string>& text) {
    return text ? duckdb::Value(*text) : duckdb::Value(duckdb::LogicalType::VARCHAR);
}

duckdb::Value fact_time(std::optional<std::int64_t> time) {
    if (!time || *time == facts::kEarliest || *time == facts::kLatest)
        return duckdb::Value(duckdb::LogicalType::TIMESTAMP_TZ);
    return duckdb::Value::TIMESTAMPTZ(duckdb::timestamp_tz_t(*time));
}

/// Turns each row of a query into one row for each of its periods.
class FactRows final : public contract::Rows {
  public:
    FactRows(DuckSession& session, std::unique_ptr<contract::Rows> stored, bool is_history)
        : session_(session), stored_(std::move(stored)), is_history_(is_history), view_(types_) {}

    Result<const contract::Chunk*> next() override {
        try {
            while (pending_.empty() ||
                   (row_ < input_->row_count && pending_.size() < STANDARD_VECTOR_SIZE)) {
                if (input_ != nullptr && row_ < input_->row_count) {
                    const FactCells cells{*input_, row_++};
                    is_history_ ? add_change(cells) : add_fact(cells);
                    continue;
                }
                DLOG_TRY_ASSIGN(input_, stored_->next());
                if (input_ == nullptr) return nullptr;
                row_ = 0;
            }
            const std::size_t count = std::min<std::size_t>(pending_.size(), STANDARD_VECTOR_SIZE);
            auto chunk = duckdb::make_uniq<duckdb::DataChunk>();
            chunk->Initialize(duckdb::Allocator::DefaultAllocator(), types_, count);
            for (std::size_t row = 0; row < count; ++row, pending_.pop_front())
                write_row(*chunk, row, pending_.front());
            chunk->SetCardinality(count);
            return &view_.show(session_.context(), std::move(chunk));
        } catch (const std::exception& thrown) {
            session_.note_failure();
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }
    std::uint64_t affected() const override { return 0; }

  private:
    /// The cells point into `input_`.
    struct Row {
        FactCells cells;
        facts::Period period;
        bool is_removed = false;
    };

    void add_fact(const FactCells& cells) {
        const bool has_time = cells.chunk.columns.size() > kEntityTexts + 2;
        const auto valid_at = has_time ? cells.number(kEntityTexts + 2) : std::nullopt;
        for (facts::Period& period : cells.periods(kPeriods))
            if (!valid_at || period.contains(*valid_at))
                pending_.push_back({cells, std::move(period)});
    }

    void add_change(const FactCells& cells) {
        std::vector<facts::Period> before;
        std::vector<facts::Period> after;
        const bool is_tombstone = !cells.number(kHistoryTexts + 2);
        if (!is_tombstone) after = cells.periods(kPeriods);
        if (cells.number(kHistoryTexts + 3)) before = cells.periods(kOldPeriods);
        auto [retracted, asserted] = facts::difference(before, after);
        for (facts::Period& period : retracted)
            pending_.push_back({cells, std::move(period), true});
        for (facts::Period& period : asserted) pending_.push_back({cells, std::move(period)});
    }

    void write_row(duckdb::DataChunk& chunk, std::size_t row, const Row& fact) const {
        const std::size_t time_column = is_history_ ? kHistoryTexts : kEntityTexts;
        const std::array values = {
            fact_text(fact.cells.text(kPredicate)),
            fact_text(fact.cells.text(kObject)),
            duckdb::Value::BOOLEAN(fact.is_removed),
            fact_time(fact.period.from),
            fact_time(fact.period.to),
            fact_text(fact.period.source),
            fact_text(fact.cells.text(kAuthor)),
            fact_time(fact.cells.number(time_column)),
            duckdb::Value::BIGINT(fact.cells.number(time_column + 1).value_or(-1))};
        for (std::size_t i = 0; i < values.size(); ++i) chunk.SetValue(i, row, values[i]);
    }

    DuckSession& session_;
    const std::unique_ptr<contract::Rows> stored_;
    const bool is_history_;
    const duckdb::vector<duckdb::LogicalType> types_ = fact_types();
    ChunkView view_;
    /// The last chunk of `stored_`, and its first row that has not been expanded.
    const contract::Chunk* input_ = nullptr;
    std::size_t row_ = 0;
    std::deque<Row> pending_;
};

/// Without `valid_at`, this has a form that the subject index answers without a plan.
std::string entity_sql(const FactCall& call) {
    std::string sql = "SELECT predicate, object, author, periods, source, _timestamp, _offset";
    if (call.options.contains("valid_at"))
        sql += ", CAST(" + call.options.at("valid_at") + " AS TIMESTAMPTZ)";
    sql += " FROM " + sql_identifier(call.table);
    if (call.options.contains("at")) sql += " AT (TIMESTAMP => " + call.options.at("at") + ')';
    return sql + " WHERE subject = " + call.arguments[0] + " ORDER BY predicate, object, graph";
}

/// The log has no index by key, so this reads all keys, and parses only the matching values.
std::string history_sql(const FactCall& call) {
    const auto key_part = [&](std::size_t argument) {
        return "to_json(CAST(" + call.arguments[argument] + " AS TEXT))::TEXT || ','";
    };
    std::string records =
        "SELECT _key, _timestamp, _partition, _offset, TRY_CAST(_value AS JSON) AS fact, "
        "_headers['author'] AS remover, CASE WHEN _value IS NOT NULL THEN _offset END AS kept "
        "FROM dlog_records." +
        sql_identifier(call.table) + " WHERE starts_with(_key, '[' || " + key_part(0) + " || " +
        key_part(1) + ')';
    if (call.options.contains("at"))
        records += " AND _timestamp <= CAST(" + call.options.at("at") + " AS TIMESTAMPTZ)";
    // Timestamps order the partitions against each other. Each keeps its own order if a clock goes
    // back.
    return "SELECT json_extract_string(_key, '$[1]'), json_extract_string(_key, '$[2]'), "
           "coalesce(fact->>'author', remover), fact->>'periods', fact->>'source', "
           "lag(fact->>'periods') OVER versions, lag(fact->>'source') OVER versions, "
           "_timestamp, _offset, kept, lag(kept) OVER versions FROM (" +
           records +
           ") AS records WINDOW versions AS (PARTITION BY _partition, _key ORDER BY _offset) "
           "ORDER BY max(_timestamp) OVER (PARTITION BY _partition ORDER BY _offset), _partition, "
           "_offset";
}

class FactQuery final : public contract::Statement {
  public:
    FactQuery(DuckSession& session, const FactCall& call, bool is_history)
        : session_(session),
          is_history_(is_history),
          stored_(is_history ? prepare_fact_query(session, history_sql(call), kHistoryTexts)
                             : prepare_fact_query(session, entity_sql(call), kEntityTexts)) {
        for (const auto& [name, type] : fact_columns()) columns_.push_back(column_of(name, type));
    }

    std::string_view tag() const override { return "SELECT"; }
    std::span<const contract::Column> parameters() const override { return stored_->parameters(); }
    std::span<const contract::Column> columns() const override { return columns_; }
    Result<std::unique_ptr<contract::Rows>> run(ParameterTexts values) override {
        DLOG_TRY_ASSIGN(auto rows, stored_->run(values));
        return std::make_unique<FactRows>(session_, std::move(rows), is_history_);
    }

  private:
    DuckSession& session_;
    const bool is_history_;
    const std::unique_ptr<contract::Statement> stored_;
    std::vector<contract::Column> columns_;
};

// ---- facts_transact

[[noreturn]] void reject_large_fact_change() {
    raise(sqlstate::kProgramLimitExceeded, "the changes affect too many facts or periods",
          "Make several calls between BEGIN and COMMIT, or delete the old values with SQL.");
}

/// Reads the affected facts, computes their new periods, and writes those that differ. It is one
/// statement, so it restarts if another transaction has changed one of these facts.
class FactTransaction final : public contract::Statement {
  public:
    FactTransaction(DuckSession& session, const FactCall& call)
        : session_(session), table_(call.table) {
        // The form that the SDKs send needs no plan.
        if (call.arguments[0] != "$1")
            argument_ =
                prepare_fact_query(session, "SELECT CAST(" + call.arguments[0] + " AS TEXT)", 1);
    }

    std::string_view tag() const override { return "UPDATE"; }
    std::span<const contract::Column> parameters() const override {
        return argument_ ? argument_->parameters() : std::span(&parameter_, 1);
    }
    std::span<const contract::Column> columns() const override { return {}; }

    Result<std::unique_ptr<contract::Rows>> run(ParameterTexts values) override {
        try {
            session_.expect_no_failure();
            session_.expect_writable("CALL");
            const FactChanges changes = read_fact_changes(argument_of(values), kFactsMax);
            std::uint64_t changed = 0;
            if (!changes.empty()) run_in_transaction(session_, [&] { changed = apply(changes); });
            return std::make_unique<NoRows>(changed);
        } catch (const std::exception& thrown) {
            session_.note_failure();
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }

  private:
    std::string argument_of(ParameterTexts values) const {
        check_value_count(parameters().size(), values.size());
        if (!argument_) return values[0].value_or("");
        const auto rows = value_or_raise(argument_->run(values));
        return FactCells{*value_or_raise(rows->next()), 0}.text(0).value_or("");
    }

    /// Two `set`s of different values write different rows, so that both values would remain. Each
    /// therefore locks a key that stands for the attribute, before it takes its snapshot.
    void lock_replaced(const FactChanges& changes) const {
        std::vector<std::string> keys;
        for (const auto& [attribute, all] : changes)
            if (std::ranges::contains(all, facts::Change::Kind::kSet, &facts::Change::kind))
                keys.push_back(sparql::record_key(
                    {.subject = attribute.first, .predicate = attribute.second}));
        LogTransaction& transaction = LogTransaction::of(session_.context());
        const contract::TopicPtr topic = transaction.find(table_);
        if (keys.empty() || !topic) return;
        if (keys.size() > TransactionLocks::kStatementRowsMax)
            transaction.locks().lock_table(transaction, topic, {});
        else
            static_cast<void>(transaction.locks().lock_rows(transaction, topic, {}, keys));
    }

    /// Returns a condition that holds for all facts that the changes may affect, and maybe others.
    static std::string affected_sql(const FactChanges& changes) {
        std::set<std::string> subjects;
        std::set<std::string> predicates;
        std::set<std::string> replaced;
        std::set<std::string> objects;
        for (const auto& [attribute, all] : changes) {
            subjects.insert(attribute.first);
            predicates.insert(attribute.second);
            for (const facts::Change& change : all)
                change.kind == facts::Change::Kind::kSet ? replaced.insert(attribute.second)
                                                         : objects.insert(change.value);
        }
        const auto is_in = [](const std::string& column, const std::set<std::string>& terms) {
            return terms.empty() ? "false"
                                 : column + " IN (" + joined(terms, ", ", sql_string) + ')';
        };
        return is_in("subject", subjects) + " AND " + is_in("predicate", predicates) +
               " AND graph = '' AND (" + is_in("predicate", replaced) + " OR " +
               is_in("object", objects) + ')';
    }

    std::map<FactAttribute, facts::ValuePeriods> read_affected(const FactChanges& changes) const {
        const auto query =
            prepare_fact_query(session_,
                               "SELECT subject, predicate, object, periods, source FROM " +
                                   sql_identifier(table_) + " WHERE " + affected_sql(changes),
                               5);
        std::map<FactAttribute, facts::ValuePeriods> stored;
        std::size_t count = 0;
        std::size_t bytes = 0;
        const auto rows = value_or_raise(query->run({}));
        while (const contract::Chunk* const chunk = value_or_raise(rows->next())) {
            for (FactCells cells{*chunk, 0}; cells.row < chunk->row_count; ++cells.row) {
                const FactAttribute attribute(cells.text(0).value_or(""),
                                              cells.text(1).value_or(""));
                if (!changes.contains(attribute)) continue;
                for (std::size_t i = 2; i < 5; ++i) bytes += cells.text(i).value_or("").size();
                if (++count > kFactsMax || bytes > kFactBytesMax ||
                    cells.text(4).value_or("").size() > kSourceBytesMax)
                    reject_large_fact_change();
                stored[attribute][cells.text(2).value_or("")] = cells.periods(3);
            }
        }
        return stored;
    }

    /// Returns the number of facts that were added, changed or deleted.
    std::uint64_t apply(const FactChanges& changes) const {
        lock_replaced(changes);
        auto stored = read_affected(changes);
        const auto text_or_null = [](const std::optional<std::string>& text) {
            return text ? sql_string(*text) : "NULL";
        };
        std::string rows;
        std::size_t pieces_left = kPeriodPiecesMax;
        for (const auto& [attribute, all] : changes) {
            const auto changed = facts::apply_changes(stored[attribute], all, pieces_left);
            if (!changed) reject_large_fact_change();
            for (const auto& [value, periods] : *changed) {
                const PeriodColumns columns = period_columns(periods);
                rows += (rows.empty() ? "(" : ", (") + sql_string(attribute.first) + ", " +
                        sql_string(attribute.second) + ", " + sql_string(value) +
                        (periods.empty() ? ", false, " : ", true, ") +
                        text_or_null(columns.periods) + ", " + text_or_null(columns.source) + ')';
                if (rows.size() > kFactBytesMax) reject_large_fact_change();
            }
        }
        if (rows.empty()) return 0;
        const std::string sql =
            "MERGE INTO " + sql_identifier(table_) + " AS t USING (VALUES " + rows +
            ") AS c(subject, predicate, object, holds, periods, source) ON t.subject = c.subject "
            "AND t.predicate = c.predicate AND t.object = c.object AND t.graph = '' "
            "WHEN MATCHED AND NOT c.holds THEN DELETE "
            "WHEN MATCHED THEN UPDATE SET periods = c.periods::VARCHAR, "
            "source = c.source::VARCHAR, author = current_user "
            "WHEN NOT MATCHED THEN INSERT (subject, predicate, object, graph, periods, source, "
            "author) VALUES (c.subject, c.predicate, c.object, '', c.periods::VARCHAR, "
            "c.source::VARCHAR, current_user)";
        const auto merge = DuckStatement::prepare(session_, sql, DuckStatement::Author::kEngine);
        return value_or_raise(merge->run({}))->affected();
    }

    DuckSession& session_;
    const std::string table_;
    const contract::Column parameter_;
    /// Null if the changes are `$1`.
    std::unique_ptr<contract::Statement> argument_;
};

void test_valid_periods(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/,
                        duckdb::Vector& result) {
    const Texts periods(input.data[0], input.size());
    duckdb::UnifiedVectorFormat times;
    input.data[1].ToUnifiedFormat(input.size(), times);
    fill(input, result, [&](std::size_t row) {
        const duckdb::idx_t index = times.sel->get_index(row);
        if (!times.validity.RowIsValid(index)) return false;
        const auto time = duckdb::UnifiedVectorFormat::GetData<std::int64_t>(times)[index];
        const auto json = periods.at(row);
        duckdb::FlatVector::GetData<bool>(result)[row] =
            !json || std::ranges::any_of(read_periods({.periods = std::string(*json)}),
                                         [&](const auto& period) { return period.contains(time); });
        return true;
    });
}

}  // namespace

std::unique_ptr<contract::Statement> prepare_fact_statement(DuckSession& session,
                                                            const duckdb::CallStatement& statement,
                                                            const ClientSql& /*sql*/) {
    const auto& call = statement.function->Cast<duckdb::FunctionExpression>();
    if (call.function_name == kTransact.name)
        return std::make_unique<FactTransaction>(session, FactCall(kTransact, call));
    if (call.function_name == kEntity.name)
        return std::make_unique<FactQuery>(session, FactCall(kEntity, call), false);
    if (call.function_name == kHistory.name)
        return std::make_unique<FactQuery>(session, FactCall(kHistory, call), true);
    return nullptr;
}

duckdb::ScalarFunction valid_at_function() {
    duckdb::ScalarFunction function(
        "facts_valid_at", {duckdb::LogicalType::VARCHAR, duckdb::LogicalType::TIMESTAMP_TZ},
        duckdb::LogicalType::BOOLEAN, test_valid_periods);
    function.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
    return function;
}

}  // namespace dlog::duck
