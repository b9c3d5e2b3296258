#include "commands/copied_rows.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "duck/spilled_inserts.h"
#include "duck/types/enum_type.h"
#include "duck/types/postgres_casts.h"
#include "duck/types/values.h"
#include "duck/types/vector_type.h"
#include "duck/vectors.h"
#include "import/import_functions.h"
#include "session/conflict_retries.h"
#include "session/constraint_checks.h"
#include "session/generated_targets.h"
#include "session/session.h"
#include "session/statement.h"
#include "tables/table_indexes.h"
#include "tables/transaction.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;

/// The input of the INSERT.
struct CopiedValues {
    duckdb::vector<LogicalType> types;
    /// Row by row.
    std::span<const std::optional<std::string>> values;
    /// The index of the value that could not be parsed.
    std::optional<std::size_t> invalid;
};

/// Returns the type as which a column's values are parsed. The INSERT casts them if it differs.
LogicalType copied_type(const contract::Column& column, const LogicalType& type) {
    if (column.type == contract::Type::kJson)
        return column.is_list || !type.IsNested() ? type : LogicalType::JSON();
    // Only the INSERT's casts accept all forms of decimals and arrays, and parse vectors in bulk.
    const bool is_late =
        column.is_list || column.type == contract::Type::kNumeric || is_vector(type);
    return is_late ? LogicalType::VARCHAR : type;
}

/// Whether DuckDB's strict cast would accept other strings than PostgreSQL, or misread them.
bool needs_parameter_parser(const LogicalType& type) {
    return type.id() == LogicalTypeId::BLOB || type.IsJSONType() || type.IsNested();
}

duckdb::Value parse_copied(ClientContext& context, const std::optional<std::string>& text,
                           const LogicalType& type) {
    if (text && !duckdb::Value::StringIsValid(text->data(), text->size()))
        raise(sqlstate::kCharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\"",
              "Name the data's encoding: COPY ... WITH (ENCODING 'LATIN1').");
    const bool has_enums = with_plain_enums(type) != type;
    if (!text || (!has_enums && (!has_postgres_input(type) || needs_parameter_parser(type))))
        return parameter_of(context, text, type);
    // Unlike the cast of a `Value`, this one throws the error of the type's input function.
    duckdb::Vector from{duckdb::Value(*text)};
    duckdb::Vector to(type, 1);
    duckdb::VectorOperations::Cast(context, from, to, 1, true);
    return to.GetValue(0);
}

template <class Float>
bool has_lost_float(duckdb::Vector& numbers, duckdb::Vector& source, idx_t count) {
    const Float* const cells = duckdb::FlatVector::GetData<Float>(numbers);
    const Texts texts(source, count);
    for (idx_t row = 0; row < count; ++row)
        if (const auto text = texts.at(row);
            text && is_float_out_of_range(static_cast<double>(cells[row]), *text))
            return true;
    return false;
}

/// Parses `count` values of one column with one cast. Returns false if that is not possible. The
/// strings of `out` may point into the values.
bool cast_copied(ClientContext& context, const CopiedValues& copied, std::size_t first, idx_t count,
                 duckdb::Vector& out) {
    if (needs_parameter_parser(out.GetType())) return false;
    duckdb::Vector texts(LogicalType::VARCHAR, count);
    auto* const cells = duckdb::FlatVector::GetData<duckdb::string_t>(texts);
    for (idx_t row = 0; row < count; ++row) {
        const std::optional<std::string>& text = copied.values[first + row * copied.types.size()];
        if (!text) {
            duckdb::FlatVector::SetNull(texts, row, true);
            continue;
        }
        if (!duckdb::Value::StringIsValid(text->data(), text->size())) return false;
        cells[row] = {text->data(), static_cast<std::uint32_t>(text->size())};
    }
    duckdb::Vector cast(out.GetType(), count);
    std::string reason;
    try {
        if (!duckdb::VectorOperations::TryCast(context, texts, cast, count, &reason, true))
            return false;
    } catch (const std::exception&) {
        return false;  // Some casts throw nevertheless. The caller finds the value that does.
    }
    cast.Flatten(count);
    if (duckdb::FlatVector::Validity(cast).CountValid(count) !=
        duckdb::FlatVector::Validity(texts).CountValid(count))
        return false;
    if ((cast.GetType() == LogicalType::FLOAT && has_lost_float<float>(cast, texts, count)) ||
        (cast.GetType() == LogicalType::DOUBLE && has_lost_float<double>(cast, texts, count)))
        return false;
    out.Reference(cast);
    return true;
}

/// `next` is the index of the first value, and is advanced.
void scan_copied(ClientContext& context, CopiedValues& copied, std::size_t& next,
                 duckdb::DataChunk& out) {
    const std::size_t width = copied.types.size();
    const idx_t count =
        std::min<idx_t>((copied.values.size() - next) / width, STANDARD_VECTOR_SIZE);
    if (count == 0) return;
    std::vector<std::size_t> left;
    for (std::size_t column = 0; column < width; ++column)
        if (!cast_copied(context, copied, next + column, count, out.data[column]))
            left.push_back(column);
    // Row by row, so that an error names the first invalid line.
    for (idx_t row = 0; row < count; ++row) {
        for (const std::size_t column : left) {
            const std::size_t at = copied.invalid.emplace(next + row * width + column);
            out.SetValue(column, row,
                         parse_copied(context, copied.values[at], copied.types[column]));
        }
    }
    copied.invalid.reset();
    next += count * width;
    out.SetCardinality(count);
}

/// Supplies the values while the INSERT is bound or runs.
class CopiedValuesScope {
  public:
    CopiedValuesScope(DuckSession& session, CopiedValues& copied)
        : session_(session), rows_(session.context(), copied.types, [&]() -> ImportedRows::Read {
              return [&, next = 0UZ](duckdb::DataChunk& out) mutable {
                  scan_copied(session.context(), copied, next, out);
              };
          }) {
        set_partial_write(session_, true);
    }
    CopiedValuesScope(const CopiedValuesScope&) = delete;
    CopiedValuesScope& operator=(const CopiedValuesScope&) = delete;
    ~CopiedValuesScope() { set_partial_write(session_, false); }

  private:
    DuckSession& session_;
    const ImportedRows rows_;
};

class CopiedRowsStatement final : public contract::Statement {
  public:
    /// `select` returns the target's columns. `topic` is null for a temporary table.
    CopiedRowsStatement(DuckSession& session, const std::string& text, const DuckStatement& select,
                        const contract::Topic* topic)
        : session_(session) {
        for (const contract::Column& column : select.columns()) {
            const LogicalType& type = select.column_types().at(targets_.size());
            const contract::Field* const field = topic ? topic->find_field(column.name) : nullptr;
            targets_.push_back({type, field ? *field : contract::Field()});
            copied_.types.push_back(copied_type(column, type));
        }
        const CopiedValuesScope scope(session_, copied_);
        insert_ = DuckStatement::prepare(session_, text);
    }

    std::string_view tag() const override { return "INSERT"; }
    std::span<const contract::Column> parameters() const override { return {}; }
    std::span<const contract::Column> columns() const override { return {}; }

    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override {
        if (values.empty()) return finish();
        const CopiedValuesScope scope(session_, copied_);
        copied_.values = values;
        copied_.invalid.reset();
        auto rows = insert_part();
        if (rows) return rows;
        const auto at = copied_.invalid ? copied_.invalid : find_cause(rows.error().sqlstate);
        rows.error().position = at ? static_cast<std::uint32_t>(*at + 1) : 0;
        return rows;
    }

  private:
    struct Target {
        LogicalType type;
        contract::Field field;
    };

    /// Within a transaction, the keys of all parts are checked together, by `finish_load`.
    contract::Result<std::unique_ptr<contract::Rows>> insert_part() {
        try {
            if (session_.transaction() == contract::TransactionState::kOpen)
                LogTransaction::of(session_.context()).spilled().is_partial = true;
        } catch (const std::exception& thrown) {
            return failed(thrown);
        }
        auto rows = insert_->run({});
        if (LogTransaction* const transaction = LogTransaction::if_begun(session_.context()))
            transaction->spilled().is_partial = false;
        return rows;
    }

    std::unexpected<contract::Error> failed(const std::exception& thrown) {
        session_.note_failure();
        return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
    }

    contract::Result<std::unique_ptr<contract::Rows>> finish() {
        try {
            finish_load();
            check_partial_writes(session_);
            return std::make_unique<NoRows>(0);
        } catch (const std::exception& thrown) {
            return failed(thrown);
        }
    }

    /// Checks the keys of the spilled rows, or moves them to the write set if they are few.
    void finish_load() {
        ClientContext& context = session_.context();
        LogTransaction* const transaction = LogTransaction::if_begun(context);
        if (transaction == nullptr) return;
        SpilledInserts& spilled = transaction->spilled();
        for (const contract::TopicPtr& topic : spilled.unchecked_tables()) {
            run_in_block(session_, StatementKind::kQuery, [&] {
                if (spilled.unchecked_bytes(*topic) < SpilledInserts::load_bytes_min(context))
                    transaction->changes(topic);
                else if (const auto key = spilled.check(context, *topic))
                    reject_duplicate_key(*topic, *key);
            });
        }
    }

    /// Returns the first value that fails its column's cast, type modifier or NOT NULL, depending
    /// on the error. The INSERT checks those a vector at a time, and so cannot name the row.
    std::optional<std::size_t> find_cause(const std::string& state) const {
        const bool is_null = state == sqlstate::kNotNullViolation;
        if (!is_null && !state.starts_with("22")) return std::nullopt;
        for (std::size_t at = 0; at < copied_.values.size(); ++at) {
            const std::optional<std::string>& text = copied_.values[at];
            const Target& target = targets_[at % targets_.size()];
            const bool is_late = target.type != copied_.types[at % targets_.size()] ||
                                 ddl::has_modifier(target.field.type);
            if (is_null ? !text && (target.field.is_required || target.field.is_key)
                        : text && is_late && !is_assignable(*text, target))
                return at;
        }
        return std::nullopt;
    }

    bool is_assignable(const std::string& text, const Target& target) const {
        try {
            ClientContext& context = session_.context();
            const auto value =
                parse_copied(context, text, target.type).CastAs(context, target.type);
            if (ddl::has_modifier(target.field.type)) (void)fit_value(value, target.field.type);
            return true;
        } catch (const std::exception&) {
            return false;
        }
    }

    DuckSession& session_;
    CopiedValues copied_;
    std::vector<Target> targets_;
    std::unique_ptr<DuckStatement> insert_;
};

bool is_generated_target(const TargetColumn& column) {
    return column.kind == TargetColumn::Kind::kGenerated;
}

/// Returns the list of the table's columns that are not generated. Empty if none is generated.
std::string ungenerated_columns(const TargetColumns& targets) {
    std::string list;
    if (std::ranges::none_of(targets, is_generated_target)) return list;
    for (const TargetColumn& column : targets)
        if (!is_generated_target(column))
            list += (list.empty() ? "" : ", ") + ddl::quoted(column.name);
    return list;
}

void expect_ungenerated(const TargetColumns& targets, const std::string& column) {
    const auto target = std::ranges::find(targets, column, &TargetColumn::name);
    if (target != targets.end() && is_generated_target(*target))
        raise("42P10",  // invalid_column_reference
              "column " + ddl::quoted(column) + " is a generated column",
              "Generated columns cannot be used in COPY.");
}

}  // namespace

std::unique_ptr<contract::Statement> prepare_copied_rows(DuckSession& session,
                                                         const parser::CopiedRows& rows) {
    const TargetColumns targets =
        target_columns(session.context(), rows.table.contains('.') ? "public" : "", rows.name);
    const std::string columns = rows.columns.empty() ? ungenerated_columns(targets) : rows.columns;
    if (rows.is_query && columns.empty()) return nullptr;
    auto select = DuckStatement::prepare(
        session, "SELECT " + (columns.empty() ? "*" : columns) + " FROM " + rows.table);
    if (rows.is_query) return select;
    if (select->columns().empty()) return nullptr;
    for (const contract::Column& column : select->columns())
        expect_ungenerated(targets, column.name);
    const std::string insert =
        ImportedRows::insert_text(columns.empty() ? rows.table : rows.table + " (" + columns + ')');
    const contract::TopicPtr topic = value_or_raise(log_of(session.context()).find(rows.name));
    return std::make_unique<CopiedRowsStatement>(session, insert, *select, topic.get());
}

}  // namespace dlog::duck
