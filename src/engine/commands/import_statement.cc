#include "commands/import_statement.h"

#include <array>
#include <optional>
#include <utility>
#include <vector>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/parser/statement/copy_statement.hpp>

#include "base/quotes.h"
#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "commands/import_columns.h"
#include "commands/received_file.h"
#include "commands/received_rows.h"
#include "contract/parquet_import.h"
#include "duck/errors.h"
#include "session/postgres_names.h"
#include "session/session.h"
#include "session/statement.h"
#include "tables/plan_copies.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;

constexpr const char* kImportFunction = "imported_rows";

/// The columns that the table function returns. This session state exists only during the INSERT.
struct Import : duckdb::ClientContextState {
    const ReceivedFile* file = nullptr;
    duckdb::vector<duckdb::column_t> columns;
    duckdb::vector<LogicalType> types;
};

struct ImportScan : duckdb::GlobalTableFunctionState {
    ImportScan(ClientContext& context, const Import& import) : rows(*context.db, *import.file) {
        rows.start(import.columns);
    }
    ReceivedRows rows;
};

duckdb::shared_ptr<Import> import_of(ClientContext& context) {
    if (auto import = context.registered_state->Get<Import>(kImportFunction)) return import;
    raise(sqlstate::kUndefinedFunction,
          std::string("function ") + kImportFunction + "() does not exist");
}

duckdb::unique_ptr<duckdb::FunctionData> bind_import_scan(ClientContext& context,
                                                          duckdb::TableFunctionBindInput& /*input*/,
                                                          duckdb::vector<LogicalType>& types,
                                                          duckdb::vector<std::string>& names) {
    types = import_of(context)->types;
    for (std::size_t i = 0; i < types.size(); ++i) names.push_back("c" + std::to_string(i));
    return duckdb::make_uniq<duckdb::TableFunctionData>();
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_import_scan(
    ClientContext& context, duckdb::TableFunctionInitInput& /*input*/) {
    return duckdb::make_uniq<ImportScan>(context, *import_of(context));
}

void scan_import(ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                 duckdb::DataChunk& out) {
    input.global_state->Cast<ImportScan>().rows.read(out);
}

/// Rejects VARIANT, which sessions do not support (see `define_types`).
void check_type(const LogicalType& type, const std::string& column) {
    if (duckdb::TypeVisitor::Contains(type, duckdb::LogicalTypeId::VARIANT))
        reject("the file's column for " + in_quotes(column, '"') + " has the type VARIANT",
               "Write the column as JSON or as text.");
}

std::string table_text(const duckdb::CopyInfo& copy) {
    std::string text;
    for (const std::string& part : {copy.catalog, copy.schema, copy.table})
        if (!part.empty()) text += (text.empty() ? "" : ".") + in_quotes(part, '"');
    return text;
}

ImportTarget import_target_of(DuckSession& session, const duckdb::CopyInfo& copy) {
    ImportTarget target{.table = copy.table, .declared = {}, .listed = copy.select_list};
    const auto all = DuckStatement::prepare(session, "SELECT * FROM " + table_text(copy));
    const auto topic = value_or_raise(log_of(session.context()).find(copy.table));
    if (topic && !topic->is_keyed())
        target.kind = topic->fields.empty() ? ImportTarget::Kind::kTopicOfRawValues
                                            : ImportTarget::Kind::kTopic;
    if (target.kind == ImportTarget::Kind::kTopicOfRawValues) return target;
    for (const contract::Column& column : all->columns()) target.declared.push_back(column.name);
    return target;
}

class ImportStatement final : public contract::Statement {
  public:
    ImportStatement(DuckSession& session, const duckdb::CopyInfo& copy)
        : session_(session), table_(table_text(copy)), target_(import_target_of(session, copy)) {}

    std::string_view tag() const override { return "COPY"; }
    std::span<const contract::Column> parameters() const override { return kParameters; }
    std::span<const contract::Column> columns() const override { return {}; }

    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> values) override {
        try {
            if (values.size() != kParameters.size())
                reject("COPY FROM STDIN requires the PostgreSQL protocol",
                       "Use dlog sql, psql or a PostgreSQL driver.");
            if (!file_) file_ = std::make_unique<ReceivedFile>(*session_.context().db);
            if (!values[0]) return insert(*std::exchange(file_, nullptr));
            file_->append(*values[0]);
            return std::make_unique<NoRows>(0);
        } catch (const std::exception& thrown) {
            file_.reset();
            session_.note_failure();
            return std::unexpected(error_from(duckdb::ErrorData(thrown), {}));
        }
    }

  private:
    static inline const std::array kParameters = {
        contract::Column{.name = "", .type = contract::Type::kBytes}};

    /// Makes the import function callable in the session for this object's lifetime.
    class Offer {
      public:
        Offer(ClientContext& context, duckdb::shared_ptr<Import> import) : context_(context) {
            context_.registered_state->Insert(kImportFunction, std::move(import));
        }
        Offer(const Offer&) = delete;
        Offer& operator=(const Offer&) = delete;
        ~Offer() { context_.registered_state->Remove(kImportFunction); }

      private:
        ClientContext& context_;
    };

    std::unique_ptr<contract::Rows> insert(const ReceivedFile& file) {
        const ReceivedRows described(*session_.context().db, file);
        auto import = duckdb::make_shared_ptr<Import>();
        import->file = &file;
        std::string names;
        for (const ImportedColumn& column : match_columns(target_, described.names())) {
            check_type(described.types()[column.in_file], column.in_table);
            import->columns.push_back(column.in_file);
            import->types.push_back(described.types()[column.in_file]);
            names += (names.empty() ? "" : ", ") + in_quotes(column.in_table, '"');
        }
        const Offer offer(session_.context(), std::move(import));
        const auto statement = DuckStatement::prepare(
            session_, "INSERT INTO " + table_ + " (" + names + ") OVERRIDING SYSTEM VALUE FROM " +
                          kImportFunction + "()");
        return value_or_raise(statement->run({}));
    }

    DuckSession& session_;
    const std::string table_;
    const ImportTarget target_;
    std::unique_ptr<ReceivedFile> file_;
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_import(DuckSession& session, const std::string& text) {
    if (!text.ends_with(contract::kParquetImportEnd) || !SqlLexer(text).next().is("copy"))
        return nullptr;
    duckdb::Parser parser(session.context().GetParserOptions());
    parser.ParseQuery(text);
    if (parser.statements.size() != 1) return nullptr;
    if (parser.statements[0]->type != duckdb::StatementType::COPY_STATEMENT) return nullptr;
    const duckdb::CopyInfo& copy = *parser.statements[0]->Cast<duckdb::CopyStatement>().info;
    // The suffix may have been in a comment. The parser uses this path for STDIN; it is never
    // opened.
    if (!copy.is_from || copy.file_path != "/dev/stdin") return nullptr;
    session.expect_writable("COPY FROM");
    check_table_case(session.context(), *parser.statements[0], text);
    return std::make_unique<ImportStatement>(session, copy);
}

void add_import_function(duckdb::DatabaseInstance& database) {
    add_table_function(database, duckdb::TableFunction(kImportFunction, {}, scan_import,
                                                       bind_import_scan, start_import_scan));
}

}  // namespace dlog::duck
