/// Prints the output of `dlog log dump` as human-readable text or as JSON Lines.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cli/records/files/segment_scan.h"
#include "storage/checkpoint.h"
#include "storage/index.h"

namespace dlog::record {
struct Record;
}

namespace dlog::cli {

struct DumpOptions;

/// The totals of one segment file.
struct SegmentSum {
    std::uint64_t batches = 0;
    std::uint64_t records = 0;
    std::uint64_t size_bytes = 0;
    Offset next_offset;
};

class DumpSink {
  public:
    virtual ~DumpSink() = default;
    virtual void batch(const ScannedBatch& batch) = 0;
    virtual void record(const record::Record& record) = 0;
    /// Reports a byte range that contains no intact batch.
    virtual void corruption(const ScannedCorruption& corruption) = 0;
    /// Reports that the previous batch has a valid CRC but its remaining records cannot be decoded.
    virtual void unreadable_records(std::string_view reason) = 0;
    virtual void segment(const std::string& path, const SegmentSum& sum) = 0;
    virtual void index(const std::string& path, const storage::SegmentIndex& index) = 0;
    virtual void checkpoint(const std::string& path, const storage::LogImage& image) = 0;
    /// Reports a corrupt file that is unusable as a whole. `remedy` describes how the node
    /// recovers.
    virtual void corrupt_file(const std::string& path, std::string_view reason,
                              std::string_view remedy) = 0;
};

/// Returns a sink that prints to standard output until it is closed.
[[nodiscard]] std::unique_ptr<DumpSink> text_sink(const DumpOptions& options);
[[nodiscard]] std::unique_ptr<DumpSink> json_sink(const DumpOptions& options);

/// All entries of the index, ascending.
[[nodiscard]] std::vector<storage::IndexEntry> entries_of(const storage::SegmentIndex& index);
/// The producer ids, ascending.
[[nodiscard]] std::vector<ProducerId> sorted_ids(const storage::ProducerMap& producers);

/// "none", "gzip", …
[[nodiscard]] std::string_view compression_text(codec::Compression compression);

}  // namespace dlog::cli
