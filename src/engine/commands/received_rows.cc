#include "commands/received_rows.h"

#include <duckdb/main/client_data.hpp>

#include "base/sqlstate.h"
#include "base/text.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

/// Converts the Parquet reader's exceptions to one error. Some corruption raises an internal error,
/// after which DuckDB would invalidate the database for all sessions.
template <class Read>
void read_untrusted(const Read& read) {
    try {
        read();
    } catch (const std::exception& thrown) {
        const duckdb::ErrorData cause(thrown);
        if (cause.Type() == duckdb::ExceptionType::OUT_OF_MEMORY) throw;
        raise({.sqlstate = sqlstate::kBadCopyFileFormat,
               .message = "the file is corrupt or is not a Parquet file",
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
    read_untrusted([&] { file_ = std::make_unique<ParquetFile>(context, file.name()); });
}

void ReceivedRows::start(const duckdb::vector<duckdb::column_t>& columns) {
    for (const duckdb::column_t column : columns) file_->select(column);
    read_untrusted([&] {
        file_->start(*connection_.context);
        reader_ = std::make_unique<ParquetFile::Reader>(*connection_.context, *file_);
    });
}

void ReceivedRows::read(duckdb::DataChunk& out) {
    read_untrusted([&] {
        while (out.size() == 0 && !reader_->has_ended()) out.Reference(reader_->read());
    });
}

}  // namespace dlog::duck
