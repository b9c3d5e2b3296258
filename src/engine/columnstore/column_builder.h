/// Runs the jobs that write column files, in this process or in the column builder.
///
/// The engine for all privileges keeps files for the topics of every tenant. It only plans the jobs
/// and stores their results, so records that exhaust or crash DuckDB end the builder instead.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "columnstore/column_writer.h"
#include "instance/parquet_export.h"
#include "contract/engine.h"

namespace dlog::duck {

struct ColumnJob {
    contract::TopicPtr topic;
    /// As in `columnar::BuildRequest`. For `kRowsPartition`, the job chooses offsets and epoch.
    columnar::FileName target;
    std::vector<ColumnFilePtr> inputs = {};
    /// As for `NewColumnFile`.
    std::int64_t replaced_bytes = 0;
};

/// For one thread at a time.
class ColumnBuilder {
  public:
    ColumnBuilder(contract::Options options, Connect connect)
        : options_(std::move(options)), connect_(std::move(connect)) {}

    /// Adds the job's file to the store. Throws as `GroupWriter` does, and if the builder ends.
    BuiltFile build(const ColumnJob& job, ColumnStore& store, contract::Log& log,
                    const Pause& pause) const;
    /// The builder's side of `build`. If the job fails, the only piece is the error message.
    [[nodiscard]] std::unique_ptr<contract::TableCopy> serve(std::string_view request,
                                                           contract::Log& log,
                                                           const Pause& pause) const;

  private:
    const contract::Options options_;
    const Connect connect_;
};

}  // namespace dlog::duck
