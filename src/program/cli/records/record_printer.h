/// Prints fetched records to standard output.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "cli/records/consume_plan.h"
#include "client/consumer/fetcher.h"
#include "port/spawn.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::cli {

/// Writes on the thread pool, so the event loop keeps sending group heartbeats while a pager reads
/// slowly. Owned by one core. Only one `print` may run at a time.
class RecordPrinter {
  public:
    RecordPrinter(port::Spawn& spawn, const ConsumePlan& plan) : spawn_(spawn), plan_(plan) {}

    /// Prints the records before `end`, up to --count. Returns the offset after the last record
    /// written to standard output, or an error if records cannot be decoded.
    [[nodiscard]] port::Task<client::Result<Offset>> print(const client::Fetched* fetched,
                                                           Offset end);
    /// True if --count is reached or standard output is closed.
    [[nodiscard]] bool is_done() const { return printed_ >= plan_.count_max || is_closed_; }

  private:
    [[nodiscard]] record::Result<bool> append(record::BatchReader& reader,
                                              const client::Fetched& fetched, Offset end,
                                              Offset& next);
    [[nodiscard]] port::Task<bool> flush();

    port::Spawn& spawn_;
    const ConsumePlan& plan_;
    record::ReaderScratch scratch_;
    std::string out_;
    std::uint64_t printed_ = 0;
    bool is_closed_ = false;
};

}  // namespace dlog::cli
