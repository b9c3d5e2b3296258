/// Reads the committed records of one partition, one at a time.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "client/consumer/record_cursor.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::repartition {

/// Buffers one fetch response, about a megabyte. Cannot be moved: the cursor points into it.
class Source {
  public:
    Source(client::Cluster& cluster, std::string topic, std::int32_t partition, Offset from);
    Source(const Source&) = delete;
    Source& operator=(const Source&) = delete;

    [[nodiscard]] std::int32_t partition() const { return fetched_.partition; }
    /// All records before this offset have been consumed.
    [[nodiscard]] Offset position() const {
        return record_ != nullptr ? record_->offset : fetched_.next_offset;
    }
    /// Null if `fill` has to read more.
    [[nodiscard]] const record::Record* record() const { return record_; }
    /// Advances to the next buffered record.
    [[nodiscard]] client::Result<void> drop();
    /// Fetches until there is a record, or the position is at least `end`.
    [[nodiscard]] port::Task<client::Result<void>> fill(Offset end);

  private:
    client::Cluster& cluster_;
    client::Fetched fetched_;
    client::RecordCursor cursor_{fetched_};
    const record::Record* record_ = nullptr;
};

}  // namespace dlog::repartition
