/// Runs the jobs that write column files, in this process or in the column builder process.
///
/// The engine with all privileges maintains files for the topics of every tenant. It only plans the
/// jobs and stores their results, so records that exhaust or crash DuckDB kill only the builder.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "columnstore/column_writer.h"
#include "contract/engine.h"
#include "instance/parquet_export.h"

namespace dlog::duck {

struct ColumnJob {
    contract::TopicPtr topic;
    /// See `columnar::BuildRequest`. For `kRowsPartition`, the job chooses the offsets and the
    /// epoch.
    columnar::FileName target;
    std::vector<ColumnFilePtr> inputs = {};
    /// See `NewColumnFile`.
    std::int64_t replaced_bytes = 0;
};

/// Not thread-safe.
class ColumnBuilder {
  public:
    ColumnBuilder(contract::Options options, Connect connect)
        : options_(std::move(options)), connect_(std::move(connect)) {}

    /// Adds the job's file to the store. Throws `GroupWriter`'s errors, and throws if the builder
    /// exits.
    BuiltFile build(const ColumnJob& job, ColumnStore& store, contract::Log& log,
                    const Pause& pause) const;
    /// Serves a `build` or `export` request in the builder process. If the job fails, the stream
    /// holds only the error message.
    [[nodiscard]] std::unique_ptr<contract::TableCopy> serve(std::string_view request,
                                                             contract::Log& log,
                                                             const Pause& pause) const;

  private:
    const contract::Options options_;
    const Connect connect_;
};

}  // namespace dlog::duck
