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

#include "duck/column_maker.h"
#include "duck/table_file.h"
#include "engine/engine.h"

namespace dlog::duck {

struct ColumnJob {
    engine::TopicPtr topic;
    /// As in `columnar::BuildRequest`. For `kRowsPartition`, the job chooses offsets and epoch.
    columnar::FileName target;
    std::vector<ColumnFilePtr> inputs = {};
    /// As for `NewColumnFile`.
    std::int64_t replaced_bytes = 0;
};

/// For one thread at a time.
class ColumnBuilder {
  public:
    ColumnBuilder(engine::Options options, Connect connect)
        : options_(std::move(options)), connect_(std::move(connect)) {}

    /// Adds the job's file to the store. Throws as `GroupWriter` does, and if the builder ends.
    BuiltFile build(const ColumnJob& job, ColumnStore& store, engine::Log& log,
                    const Pause& pause) const;
    /// The builder's side of `build`. If the job fails, the only piece is the error message.
    [[nodiscard]] std::unique_ptr<engine::TableCopy> serve(std::string_view request,
                                                           engine::Log& log,
                                                           const Pause& pause) const;

  private:
    const engine::Options options_;
    const Connect connect_;
};

}  // namespace dlog::duck
