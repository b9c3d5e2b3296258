/// Reads the committed records of one partition, one at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "client/consumer/fetcher.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::repartition {

/// It holds one fetch, of about a megabyte. It must not be moved while it has a record.
class Source {
  public:
    Source(client::Cluster& cluster, std::string topic, std::int32_t partition, Offset from);

    [[nodiscard]] std::int32_t partition() const { return fetched_.partition; }
    /// All records before this offset have been dropped.
    [[nodiscard]] Offset position() const {
        return has_record_ ? record_.offset : fetched_.next_offset;
    }
    /// Null if `fill` has to read more.
    [[nodiscard]] const record::Record* record() const { return has_record_ ? &record_ : nullptr; }
    /// Goes on to the next record that is in memory.
    [[nodiscard]] client::Result<void> drop();
    /// Fetches until there is a record, or the position is at least `end`.
    [[nodiscard]] port::Task<client::Result<void>> fill(Offset end);

  private:
    [[nodiscard]] record::Result<bool> advance();
    [[nodiscard]] port::Task<client::Result<void>> fetch();

    client::Cluster& cluster_;
    client::Fetched fetched_;
    std::size_t next_batch_ = 0;
    record::ReaderScratch scratch_;
    std::optional<record::BatchReader> reader_;
    record::Record record_;
    bool has_record_ = false;
};

}  // namespace dlog::repartition
