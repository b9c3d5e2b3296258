#include "import/import_functions.h"

#include <utility>

#include <duckdb/storage/buffer_manager.hpp>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "tables/plan_copies.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;
using ReportKind = ImportReport::Kind;

struct ImportSource : duckdb::ClientContextState {
    duckdb::vector<LogicalType> types;
    std::function<ImportedRows::Read()> open;
};

struct PublishedReport : duckdb::ClientContextState {
    std::shared_ptr<duckdb::ColumnDataCollection> rows;
};

struct ImportScan : duckdb::GlobalTableFunctionState {
    ImportedRows::Read read;
};

const char* report_function(ReportKind kind) {
    return kind == ReportKind::kColumns ? "import_columns" : "import_rejects";
}

duckdb::vector<LogicalType> report_types(ReportKind kind) {
    const LogicalType text = LogicalType::VARCHAR;
    if (kind == ReportKind::kColumns) return {text, text, text, LogicalType::BOOLEAN, text};
    return {text, LogicalType::BIGINT, text, text, text};
}

duckdb::shared_ptr<ImportSource> import_source(ClientContext& context) {
    if (auto source = context.registered_state->Get<ImportSource>(ImportedRows::kFunction))
        return source;
    raise(sqlstate::kUndefinedFunction,
          std::string("function ") + ImportedRows::kFunction + "() does not exist");
}

duckdb::unique_ptr<duckdb::FunctionData> bind_import_scan(ClientContext& context,
                                                          duckdb::TableFunctionBindInput& /*input*/,
                                                          duckdb::vector<LogicalType>& types,
                                                          duckdb::vector<std::string>& names) {
    types = import_source(context)->types;
    for (std::size_t i = 0; i < types.size(); ++i) names.push_back("c" + std::to_string(i));
    return duckdb::make_uniq<duckdb::TableFunctionData>();
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_import_scan(
    ClientContext& context, duckdb::TableFunctionInitInput& /*input*/) {
    auto scan = duckdb::make_uniq<ImportScan>();
    scan->read = import_source(context)->open();
    return scan;
}

template <ReportKind kKind>
duckdb::unique_ptr<duckdb::FunctionData> bind_report_scan(ClientContext& /*context*/,
                                                          duckdb::TableFunctionBindInput& /*input*/,
                                                          duckdb::vector<LogicalType>& types,
                                                          duckdb::vector<std::string>& names) {
    types = report_types(kKind);
    if (kKind == ReportKind::kColumns)
        names = {"name", "type", "example", "is_new", "name_in_file"};
    else
        names = {"file", "line", "column_name", "reason", "record"};
    return duckdb::make_uniq<duckdb::TableFunctionData>();
}

template <ReportKind kKind>
duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_report_scan(
    ClientContext& context, duckdb::TableFunctionInitInput& /*input*/) {
    const auto report = context.registered_state->Get<PublishedReport>(report_function(kKind));
    auto scan = duckdb::make_uniq<ImportScan>();
    scan->read = [rows = report ? report->rows : nullptr,
                  next = duckdb::idx_t{0}](duckdb::DataChunk& out) mutable {
        if (rows && next < rows->ChunkCount()) rows->FetchChunk(next++, out);
    };
    return scan;
}

void scan_import(ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                 duckdb::DataChunk& out) {
    input.global_state->Cast<ImportScan>().read(out);
}

template <ReportKind kKind>
void add_report_function(duckdb::DatabaseInstance& database) {
    add_table_function(database,
                       duckdb::TableFunction(report_function(kKind), {}, scan_import,
                                             bind_report_scan<kKind>, start_report_scan<kKind>));
}

}  // namespace

ImportReport::ImportReport(duckdb::DatabaseInstance& database, Kind kind)
    : kind_(kind),
      rows_(std::make_shared<duckdb::ColumnDataCollection>(
          duckdb::BufferManager::GetBufferManager(database), report_types(kind))) {
    row_.Initialize(duckdb::Allocator::Get(database), rows_->Types(), 1);
}

void ImportReport::add(const std::vector<duckdb::Value>& row) {
    DLOG_ASSERT(row.size() == row_.ColumnCount(), row.size());
    row_.Reset();
    for (std::size_t i = 0; i < row.size(); ++i) row_.SetValue(i, 0, row[i]);
    row_.SetCardinality(1);
    rows_->Append(row_);
}

void ImportReport::publish(ClientContext& context) const {
    context.registered_state->GetOrCreate<PublishedReport>(report_function(kind_))->rows = rows_;
}

ImportedRows::ImportedRows(ClientContext& context, duckdb::vector<LogicalType> types,
                           std::function<Read()> open)
    : context_(context) {
    const auto source = context.registered_state->GetOrCreate<ImportSource>(kFunction);
    source->types = std::move(types);
    source->open = std::move(open);
}

ImportedRows::~ImportedRows() {
    context_.registered_state->Remove(kFunction);
}

std::string ImportedRows::insert_text(std::string_view target) {
    return "INSERT INTO " + std::string(target) + " OVERRIDING SYSTEM VALUE FROM " + kFunction +
           "()";
}

void add_import_functions(duckdb::DatabaseInstance& database) {
    add_table_function(database, duckdb::TableFunction(ImportedRows::kFunction, {}, scan_import,
                                                       bind_import_scan, start_import_scan));
    add_report_function<ReportKind::kColumns>(database);
    add_report_function<ReportKind::kRejects>(database);
}

}  // namespace dlog::duck
