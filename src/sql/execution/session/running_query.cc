#include "session/running_query.h"

#include <utility>

#include "base/result.h"
#include "duck/errors.h"
#include "session/session.h"

namespace dlog::duck {
namespace {

/// The size of one chunk of a result file.
constexpr std::size_t kResultChunkBytes = 64 << 10;

class FileRows final : public contract::Rows {
  public:
    FileRows(std::unique_ptr<RunningQuery> query, std::unique_ptr<FileWriter> writer)
        : query_(std::move(query)), writer_(std::move(writer)) {
        chunk_ = {.row_count = 1, .columns = {{.data = &piece_}}};
    }

    /// The first call runs the statement far enough to detect most failures.
    contract::Result<const contract::Chunk*> next() override {
        while (sent_ == bytes_.size()) {
            if (is_finished_) return nullptr;
            if (auto written = write_group(); !written)
                return std::unexpected(std::move(written).error());
            bytes_ = writer_->take();
            sent_ = 0;
        }
        piece_ = std::string_view(bytes_).substr(sent_, kResultChunkBytes);
        sent_ += piece_.size();
        return &chunk_;
    }
    std::uint64_t affected() const override { return row_count_; }

  private:
    /// Fetches and writes the next row group, or finishes the file.
    contract::Result<void> write_group() {
        auto group =
            duckdb::make_uniq<duckdb::ColumnDataCollection>(query_->context(), writer_->types());
        const FileWriter::Group most = writer_->group_max();
        while (group->Count() < most.rows && group->SizeInBytes() < most.bytes) {
            auto rows = query_->next();
            if (!rows) return std::unexpected(std::move(rows).error());
            is_finished_ = !*rows;
            if (is_finished_) break;
            row_count_ += (*rows)->size();
            DLOG_TRY(guarded([&] { append_cast(query_->context(), *group, **rows); }));
        }
        return guarded([&] {
            if (group->Count() > 0) writer_->write(std::move(group));
            if (is_finished_) writer_->finish();
        });
    }

    template <class Act>
    contract::Result<void> guarded(const Act& act) {
        try {
            act();
            return {};
        } catch (const std::exception& thrown) {
            return std::unexpected(query_->fail(duckdb::ErrorData(thrown)));
        }
    }

    /// The writer uses the session that the query runs in.
    std::unique_ptr<RunningQuery> query_;
    std::unique_ptr<FileWriter> writer_;
    std::string bytes_;
    std::size_t sent_ = 0;  ///< bytes of `bytes_` already returned
    std::uint64_t row_count_ = 0;
    bool is_finished_ = false;
    std::string_view piece_;
    contract::Chunk chunk_;
};

}  // namespace

RunningQuery::RunningQuery(DuckSession& session, duckdb::unique_ptr<duckdb::QueryResult> result,
                           std::string text)
    : session_(session), result_(std::in_place, std::move(result)), text_(std::move(text)) {}

RunningQuery::~RunningQuery() {
    if (is_finished_) return;
    result_.reset();
    session_.context().CancelTransaction();
}

contract::Result<duckdb::unique_ptr<duckdb::DataChunk>> RunningQuery::next() {
    if (is_finished_) return nullptr;
    duckdb::ErrorData error;
    try {
        auto rows = result_->next();
        is_finished_ = !rows;
        return rows;
    } catch (const std::exception& thrown) {
        // In autocommit mode, the transaction commits after the last row.
        error = session_.cause_of(duckdb::ErrorData(thrown));
    }
    is_finished_ = true;
    session_.discard_corrupt_stores(error);
    session_.note_failure();
    return std::unexpected(error_from(error, text_));
}

contract::Error RunningQuery::fail(const duckdb::ErrorData& thrown) {
    if (!std::exchange(is_finished_, true)) {
        result_.reset();
        session_.context().CancelTransaction();
    }
    session_.note_failure();
    return error_from(thrown, text_);
}

duckdb::ClientContext& RunningQuery::context() {
    return session_.context();
}

std::unique_ptr<contract::Rows> file_rows(std::unique_ptr<RunningQuery> query,
                                          std::unique_ptr<FileWriter> writer) {
    return std::make_unique<FileRows>(std::move(query), std::move(writer));
}

}  // namespace dlog::duck
