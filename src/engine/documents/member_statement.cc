#include "documents/member_statement.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "documents/member_index.h"
#include "duck/errors.h"
#include "duck/plain_select.h"
#include "duck/vectors.h"
#include "operators/keyed_scan.h"
#include "session/conflict_retries.h"
#include "session/session.h"
#include "session/statement.h"
#include "session/transaction_block.h"
#include "tables/declared_types.h"
#include "tables/time_travel.h"
#include "translate/type_modifiers.h"
#include "types/jsonb_type.h"
#include "types/values.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::idx_t;

/// A statement that has to read more rows gets a plan.
constexpr std::size_t kMemberRowsMax = 128;

struct MemberLookups : duckdb::ClientContextState {
    static MemberLookups& of(duckdb::ClientContext& context) {
        return *context.registered_state->GetOrCreate<MemberLookups>("dlog_member_lookups");
    }
    std::atomic<std::int64_t> count = 0;
};

// ---- The statement's text

struct MemberQuery {
    /// Empty for `*`. A path without keys is a column.
    std::vector<ddl::MemberPath> outputs;
    ddl::MemberPath member;
    /// Unset for `$1`.
    std::optional<std::string> literal;
    /// The width of the narrowest integer type that the value is cast to.
    int value_bits = 64;
    std::size_t limit = SIZE_MAX;
};

bool read_member_outputs(SqlReader& reader, MemberQuery& query) {
    if (reader.take_sign('*')) return true;
    do {
        auto path = ddl::read_member_path(reader);
        if (!path || path->integer_bits != 0) return false;
        query.outputs.push_back(*std::move(path));
        if (reader.take({"as"}) && !reader.take_name()) return false;
    } while (reader.take_sign(','));
    return true;
}

bool read_member_operand(SqlReader& reader, MemberQuery& query) {
    const bool is_integer = query.member.integer_bits != 0;
    if (is_integer) query.value_bits = query.member.integer_bits;
    // The node adds this cast if the client declares the parameter's type.
    const bool has_cast = reader.take({"cast"});
    if (has_cast && !reader.take_sign('(')) return false;
    const SqlToken token = reader.peek();
    if (token.kind == SqlToken::Kind::kParameter && token.text == "$1") {
        reader.skip();
    } else if (is_integer) {
        query.literal = token.text;
        reader.skip();
    } else if (!(query.literal = ddl::read_text_literal(reader))) {
        return false;
    }
    if (query.literal && is_integer && !is_canonical_integer(*query.literal, 64)) return false;
    if (!has_cast) return true;
    if (!reader.take({"as"})) return false;
    if (is_integer) query.value_bits = std::min(query.value_bits, ddl::read_integer_type(reader));
    const bool is_known =
        is_integer ? query.value_bits != 0 : reader.take({"text"}) || reader.take({"varchar"});
    return is_known && reader.take_sign(')');
}

/// It skips the table name and alias, which the caller takes from DuckDB's parse tree.
std::optional<MemberQuery> read_member_query(std::string_view text) {
    SqlReader reader(text);
    MemberQuery query;
    if (!reader.take({"select"}) || !read_member_outputs(reader, query) || !reader.take({"from"}))
        return std::nullopt;
    while (!reader.take({"where"}))
        if (!reader.take_name() && !reader.take_sign('.')) return std::nullopt;
    auto member = ddl::read_member_path(reader);
    if (!member || !member->is_text || !reader.take_sign('=')) return std::nullopt;
    query.member = *std::move(member);
    if (!read_member_operand(reader, query)) return std::nullopt;
    if (reader.take({"limit"})) {
        query.limit = parse_as<std::size_t>(reader.peek().text).value_or(0);
        reader.skip();
    }
    reader.take_sign(';');
    if (query.limit == 0 || !reader.is_at_end()) return std::nullopt;
    return query;
}

// ---- Execution

class MemberRows : public contract::Rows {
  public:
    MemberRows(duckdb::ClientContext& context, duckdb::unique_ptr<DataChunk> rows)
        : view_(rows->GetTypes(),
                client_of(context) != nullptr ? DeepLists::kArrays : DeepLists::kJson),
          chunk_(rows->size() == 0 ? nullptr : &view_.show(context, std::move(rows))) {}
    contract::Result<const contract::Chunk*> next() override {
        return std::exchange(chunk_, nullptr);
    }
    std::uint64_t affected() const override { return 0; }

  private:
    ChunkView view_;
    const contract::Chunk* chunk_;
};

/// Wraps the regular statement, which describes the result and runs whenever the lookup declines.
class MemberStatement : public contract::Statement {
  public:
    MemberStatement(DuckSession& session, const std::string& text, MemberQuery query)
        : session_(session),
          planned_(DuckStatement::prepare(session, text)),
          query_(std::move(query)) {
        duckdb::ClientContext& context = session.context();
        context.RunFunctionInTransaction([&] { is_bound_ = bind(context); });
    }

    std::string_view tag() const override { return planned_->tag(); }
    std::span<const contract::Column> parameters() const override { return planned_->parameters(); }
    std::span<const contract::Column> columns() const override { return planned_->columns(); }
    contract::Result<std::unique_ptr<contract::Rows>> run_as_file(
        contract::FileFormat format, std::span<const std::optional<std::string>> values) override {
        return planned_->run_as_file(format, values);
    }

    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override {
        if (!is_bound_ || values.size() != (query_.literal ? 0 : 1)) return planned_->run(values);
        const std::optional<std::string>& value = query_.literal ? query_.literal : values[0];
        const bool is_integer = query_.member.integer_bits != 0;
        if (!value || (is_integer && !is_canonical_integer(*value, query_.value_bits)))
            return planned_->run(values);
        try {
            if (auto rows = run_lookup(*value)) return rows;
        } catch (const std::exception& thrown) {
            session_.note_failure();
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
        return planned_->run(values);
    }

  private:
    /// Resolves the names. Returns false unless they mean what DuckDB has described.
    bool bind(duckdb::ClientContext& context) {
        const auto* const select =
            as_plain_select(*planned_->parsed().Cast<duckdb::SelectStatement>().node);
        if (select == nullptr || select->from_table->type != duckdb::TableReferenceType::BASE_TABLE)
            return false;
        from_ = &select->from_table->Cast<duckdb::BaseTableRef>();
        const KeyedTable* const table = find_table(context);
        if (table == nullptr || !is_own_column(*table, query_.member)) return false;
        fields_ = table->topic()->fields;
        if (query_.outputs.empty())
            for (const auto& column : table->GetColumns().Logical())
                query_.outputs.push_back({.column = column.Name()});
        else if (!std::ranges::all_of(query_.outputs,
                                      [&](auto& path) { return is_own_column(*table, path); }))
            return false;
        duckdb::vector<duckdb::LogicalType> types;
        for (const ddl::MemberPath& path : query_.outputs) {
            const duckdb::ColumnDefinition& column = table->GetColumn(path.column);
            places_.push_back(column.Logical().index);
            types.push_back(path.is_text ? duckdb::LogicalType::VARCHAR : column.Type());
        }
        return types == planned_->column_types() &&
               columns_without_length(columns(), types).empty();
    }

    KeyedTable* find_table(duckdb::ClientContext& context) const {
        if (!from_->catalog_name.empty() || from_->sample || from_->at_clause) return nullptr;
        return find_keyed_table(context, from_->schema_name, from_->table_name);
    }

    bool is_own_column(const KeyedTable& table, const ddl::MemberPath& path) const {
        const std::string& name = from_->alias.empty() ? from_->table_name : from_->alias;
        // A reserved word such as NULL is not a column, even if the table has one of that name.
        return (path.qualifier.empty() || equal_ignoring_case(path.qualifier, name)) &&
               duckdb::Parser::IsKeyword(lower_ascii(path.column)) !=
                   duckdb::KeywordCategory::KEYWORD_RESERVED &&
               table.ColumnExists(path.column) &&
               (path.keys.empty() || holds_json(table.GetColumn(path.column).Type()));
    }

    /// Returns null if the statement needs a plan.
    std::unique_ptr<contract::Rows> run_lookup(const std::string& value) {
        duckdb::ClientContext& context = session_.context();
        session_.expect_no_failure();
        // It throws for invalid text.
        parameter_of(context, value, duckdb::LogicalType::VARCHAR);
        session_.state().has_plain_names = false;
        session_.state().is_describing = false;
        std::unique_ptr<contract::Rows> rows;
        run_until_done(session_, [&]() -> std::optional<duckdb::ErrorData> {
            rows.reset();
            try {
                // Cancel any query that the session has left open, as every DuckDB query does.
                context.CancelTransaction();
                context.RunFunctionInTransaction([&] { rows = look_up(context, value); });
                return std::nullopt;
            } catch (const std::exception& thrown) {
                return duckdb::ErrorData(thrown);
            }
        });
        if (!rows) return nullptr;
        session_.block().end_query();
        ++MemberLookups::of(context).count;
        return rows;
    }

    std::unique_ptr<contract::Rows> look_up(duckdb::ClientContext& context,
                                            const std::string& value) const {
        KeyedTable* const table = find_table(context);
        if (table == nullptr || table->topic()->fields != fields_ || as_of(context) ||
            !member_index_of(*table, query_.member))
            return nullptr;
        const std::size_t capacity = std::min(query_.limit, kMemberRowsMax);
        auto result = duckdb::make_uniq<DataChunk>();
        result->Initialize(duckdb::Allocator::DefaultAllocator(), planned_->column_types(),
                           capacity);
        std::size_t match_count = 0;
        const auto add = [&](DataChunk& rows, idx_t row) {
            if (++match_count <= capacity) add_row(rows, row, *result);
        };
        const MemberSearch search{.table = *table,
                                  .path = query_.member,
                                  .values = {value},
                                  .columns = places_,
                                  .rows_max = kMemberRowsMax};
        if (find_members(context, search, add) != MembersFound::kExact) return nullptr;
        // `rows_max` applies to each part of a row store, so their sum can exceed it.
        if (std::min(match_count, query_.limit) > capacity) return nullptr;
        pad_columns(*result, padded_lengths(columns()));
        return std::make_unique<MemberRows>(context, std::move(result));
    }

    void add_row(DataChunk& rows, idx_t row, DataChunk& result) const {
        const idx_t end = result.size();
        for (idx_t i = 0; i < query_.outputs.size(); ++i) {
            const ddl::MemberPath& path = query_.outputs[i];
            if (path.keys.empty())
                duckdb::VectorOperations::Copy(rows.data[i], result.data[i], row + 1, row, end);
            else if (const auto member = member_value(bytes_at(rows.data[i], row), path))
                set_text(result.data[i], end, *member);
            else
                duckdb::FlatVector::SetNull(result.data[i], end, true);
        }
        result.SetCardinality(end + 1);
    }

    DuckSession& session_;
    const std::unique_ptr<DuckStatement> planned_;
    MemberQuery query_;
    bool is_bound_ = false;
    const duckdb::BaseTableRef* from_ = nullptr;  ///< a part of `planned_`
    std::vector<contract::Field> fields_;
    std::vector<idx_t> places_;  ///< the column of each output
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_member_statement(DuckSession& session,
                                                              const std::string& text) {
    auto query = text.contains(">>") ? read_member_query(text) : std::nullopt;
    if (!query) return nullptr;
    return std::make_unique<MemberStatement>(session, text, *std::move(query));
}

void add_member_lookups_function(duckdb::DatabaseInstance& database) {
    duckdb::ScalarFunction function(
        "dlog_member_lookups", {}, duckdb::LogicalType::BIGINT,
        [](DataChunk& /*input*/, duckdb::ExpressionState& state, duckdb::Vector& result) {
            result.Reference(duckdb::Value::BIGINT(MemberLookups::of(state.GetContext()).count));
        });
    function.SetStability(duckdb::FunctionStability::VOLATILE);
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    const duckdb::Connection connection(database);
    duckdb::ClientContext& context = *connection.context;
    context.RunFunctionInTransaction(
        [&] { duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info); });
}

}  // namespace dlog::duck
