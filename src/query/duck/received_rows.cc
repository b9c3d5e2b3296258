#include "duck/received_rows.h"

#include <duckdb/main/client_data.hpp>
#include <duckdb/parallel/thread_context.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "base/text.h"
#include "duck/errors.h"

namespace duckdb {
/// DuckDB's library exports it, but no header declares it.
class ParquetScanFunction {
  public:
    static TableFunctionSet GetFunctionSet();  // NOLINT(readability-identifier-naming)
};
}  // namespace duckdb

namespace dlog::duck {
namespace {

/// Turns the reader's exceptions into one error. Some damage makes the reader throw an internal
/// error, for which DuckDB would close the database of all sessions.
template <class Read>
void read_untrusted(const Read& read) {
    try {
        read();
    } catch (const std::exception& thrown) {
        const duckdb::ErrorData cause(thrown);
        if (cause.Type() == duckdb::ExceptionType::OUT_OF_MEMORY) throw;
        raise({.sqlstate = "22P04",
               .message = "the file is damaged, or it is not a Parquet file",
               .detail = printable(error_from(cause, {}).message),
               .hint = "Check that the file is complete, and that FORMAT names its format."});
    }
}

}  // namespace

ReceivedRows::ReceivedRows(duckdb::DatabaseInstance& database, const ReceivedFile& file)
    : connection_(database) {
    auto& context = *connection_.context;
    duckdb::ClientData::Get(context).client_file_system = file.file_system();
    connection_.BeginTransaction();
    function_ = duckdb::ParquetScanFunction::GetFunctionSet().GetFunctionByArguments(
        context, {duckdb::LogicalType::VARCHAR});
    duckdb::vector<duckdb::Value> arguments{duckdb::Value(file.name())};
    duckdb::named_parameter_map_t options;
    duckdb::vector<duckdb::LogicalType> no_types;
    duckdb::vector<std::string> no_names;
    const duckdb::TableFunctionRef no_reference;
    duckdb::TableFunctionBindInput input(arguments, options, no_types, no_names,
                                         function_.function_info.get(), nullptr, function_,
                                         no_reference);
    read_untrusted([&] { bound_ = function_.bind(context, input, types_, names_); });
}

void ReceivedRows::start(const duckdb::vector<duckdb::column_t>& columns) {
    auto& context = *connection_.context;
    duckdb::TableFunctionInitInput input(bound_.get(), columns, {}, nullptr);
    duckdb::ThreadContext thread(context);
    duckdb::ExecutionContext execution(context, thread, nullptr);
    read_untrusted([&] {
        global_ = function_.init_global(context, input);
        local_ = function_.init_local(execution, input, global_.get());
    });
}

void ReceivedRows::read(duckdb::DataChunk& out) {
    read_untrusted([&] {
        while (local_ && out.size() == 0) {
            duckdb::TableFunctionInput input(bound_.get(), local_.get(), global_.get());
            input.results_execution_mode = duckdb::AsyncResultsExecutionMode::TASK_EXECUTOR;
            function_.function(*connection_.context, input, out);
            const auto result = input.async_result.GetResultType();
            if (result == duckdb::AsyncResultType::BLOCKED)
                input.async_result.ExecuteTasksSynchronously();
            if (result == duckdb::AsyncResultType::FINISHED) local_.reset();
        }
    });
}

}  // namespace dlog::duck
