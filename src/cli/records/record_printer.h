/// Prints fetched records to standard output.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/ids.h"
#include "cli/records/consume_plan.h"
#include "client/consumer/fetcher.h"
#include "port/task.h"
#include "primitives/vlsn.h"
#include "record/reader.h"
#include "serde/decoding/record_decoder.h"

namespace dlog::cli {

/// Writes on the thread pool, so the event loop keeps sending group heartbeats while a pager reads
/// slowly. Owned by one core. Only one `print` may run at a time.
class RecordPrinter {
  public:
    RecordPrinter(Session& session, const ConsumePlan& plan)
        : session_(session), plan_(plan), is_raw_(plan.is_raw) {}

    /// Prints the records before `end`, up to --count. Returns the offset after the last record
    /// written to standard output, or an error if records cannot be decoded.
    [[nodiscard]] port::Task<client::Result<Offset>> print(const client::Fetched* fetched,
                                                           Offset end);
    /// True if --count is reached, standard output is closed, or --vlsn has failed.
    [[nodiscard]] bool is_done() const {
        return printed_ >= plan_.count_max || is_closed_ || !order_error_.empty();
    }
    /// With --vlsn, call it at the end. Returns why records were not printed, or an empty string.
    [[nodiscard]] std::string vlsn_failure() const;

  private:
    /// Moves the text from `start` on out of the buffer, until its VLSN's turn has come.
    void order_by_vlsn(const record::Record& record, std::size_t start);
    [[nodiscard]] record::Result<bool> append(record::BatchReader& reader,
                                              const client::Fetched& fetched, Offset end,
                                              Offset& next);
    /// Replaces a framed key and value by their text. Returns false if that needs newer schemas.
    [[nodiscard]] bool decode(const std::string& topic, record::Record& record);
    [[nodiscard]] port::Task<client::Result<void>> load_schemas(std::string topic);
    [[nodiscard]] port::Task<bool> flush();

    Session& session_;
    const ConsumePlan& plan_;
    bool is_raw_;
    /// By topic. An entry is added at the topic's first framed record.
    std::map<std::string, decoding::RecordDecoder> decoders_;
    /// Whether the schemas are newer than the fetch that is being printed.
    bool has_current_schemas_ = false;
    /// The record that waits for `load_schemas`.
    std::optional<record::Record> held_;
    record::ReaderScratch scratch_;
    std::string out_;
    std::uint64_t printed_ = 0;
    bool is_closed_ = false;
    primitives::VlsnOrder<std::string> order_;
    std::string order_error_;
};

}  // namespace dlog::cli
