/// Receives one data file from the column builder, whose output is untrusted.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/buffer.h"
#include "iceberg/columnar/export_request.h"
#include "iceberg/manifest.h"
#include "objects/store.h"
#include "port/task.h"
#include "supervisor/table_copies.h"
#include "tiers/node/publisher/context.h"

namespace dlog::publisher {

/// Holds the column builder from `start` until it is destroyed.
class ExportTransfer {
  public:
    /// The transfer fails soon after `is_wanted` returns false.
    ExportTransfer(Context& context, TopicId topic, const columnar::ExportRequest& request,
                   std::function<bool()> is_wanted);
    ExportTransfer(const ExportTransfer&) = delete;
    ExportTransfer& operator=(const ExportTransfer&) = delete;
    ~ExportTransfer();

    /// Waits for the builder to be free, and then for its job.
    [[nodiscard]] port::Task<Result<columnar::ExportResponse>> start();
    /// Streams the file to the store as `name`, which is relative to the table. If there are no
    /// rows, it writes nothing, and the result has no location.
    [[nodiscard]] port::Task<Result<iceberg::DataFile>> upload(std::string name);

  private:
    /// Returns nullopt at the end of the stream.
    [[nodiscard]] port::Task<Result<std::optional<Buffer>>> next_chunk();
    [[nodiscard]] port::Task<Result<iceberg::Footer>> copy_to(objects::Writer* writer);

    Context& context_;
    const TopicId topic_;
    const std::function<bool()> is_wanted_;
    supervisor::TableCopy copy_;
    columnar::ExportResponse response_;
};

}  // namespace dlog::publisher
