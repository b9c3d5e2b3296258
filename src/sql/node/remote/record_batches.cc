#include "remote/record_batches.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "record/batch.h"
#include "record/error.h"

namespace dlog::remote {

namespace {

/// Limits memory use: a megabyte of compressed batches can expand to a gigabyte.
constexpr std::size_t kDecompressedBytes = 8 << 20;

std::string_view text_of(const std::optional<ByteView>& bytes) {
    if (!bytes) return {};
    // A non-null data pointer distinguishes an empty value from null.
    return bytes->empty() ? std::string_view("") : as_text(*bytes);
}

/// Records, together with the memory that they point into.
class BatchRecords final : public contract::Records {
  public:
    explicit BatchRecords(std::shared_ptr<const void> memory) : memory_(std::move(memory)) {}

    record::Result<void> read(ByteView& rest, const contract::Scan& scan,
                              record::ReaderScratch& scratch) {
        while (!rest.empty() && decompressed_bytes_ < kDecompressedBytes) {
            DLOG_TRY_ASSIGN(const std::size_t size, record::read_batch_size(rest));
            DLOG_ASSERT(size <= rest.size(), size, rest.size());
            DLOG_TRY(add(rest.first(size), scan, scratch));
            rest = rest.subspan(size);
        }
        point_at_headers();
        records_ = list_;
        return {};
    }

  private:
    record::Result<void> add(ByteView batch, const contract::Scan& scan,
                             record::ReaderScratch& scratch) {
        // A fetch for a few records returns many extra batches. Skip them without decompressing.
        DLOG_TRY_ASSIGN(const record::BatchHeader header, record::read_batch_header(batch));
        if (header.next_offset().value <= scan.range.first) return {};
        if (header.base_offset.value >= scan.range.end) return {};
        DLOG_TRY_ASSIGN(record::BatchReader reader, record::BatchReader::open(batch, scratch));
        const std::int64_t producer =
            header.is_transactional() ? header.producer_id.value : contract::kNoTransaction;
        record::Record record;
        for (;;) {
            DLOG_TRY_ASSIGN(const bool has_record, reader.next(record));
            if (!has_record || record.offset.value >= scan.range.end) break;
            if (record.offset.value < scan.range.first) continue;
            list_.push_back({.offset = record.offset.value,
                             .timestamp_ms = record.timestamp.ms,
                             .key = text_of(record.key),
                             .value = text_of(record.value),
                             .headers = {},
                             .producer = producer});
            if (scan.needs_headers) add_headers(record.headers);
        }
        if (reader.header().is_compressed()) {
            decompressed_bytes_ += scratch.bytes.size();
            // The records point into this buffer, so the next batch needs a new one.
            decompressed_.push_back(std::exchange(scratch.bytes, {}));
        }
        return {};
    }

    void add_headers(record::RecordHeaders headers) {
        header_counts_.push_back(headers.count());
        while (headers.count() > 0) {
            const record::RecordHeader header = headers.next();
            headers_.push_back({.name = as_text(header.key), .value = {}});
            if (header.value) headers_.back().value = as_text(*header.value);
        }
    }

    void point_at_headers() {
        DLOG_ASSERT(header_counts_.empty() || header_counts_.size() == list_.size(),
                    header_counts_.size(), list_.size());
        std::size_t at = 0;
        for (std::size_t i = 0; i < header_counts_.size(); ++i) {
            list_[i].headers = std::span(headers_).subspan(at, header_counts_[i]);
            at += header_counts_[i];
        }
    }

    const std::shared_ptr<const void> memory_;
    std::size_t decompressed_bytes_ = 0;
    std::vector<std::vector<std::uint8_t>> decompressed_;
    std::vector<contract::Record> list_;
    std::vector<contract::Header> headers_;
    std::vector<std::uint32_t> header_counts_;  ///< per record, if headers were requested
};

}  // namespace

contract::Result<contract::RecordsPtr> read_records(Batches& batches, const contract::Scan& scan,
                                                    record::ReaderScratch& scratch) {
    auto records = std::make_shared<BatchRecords>(batches.memory);
    const auto done = records->read(batches.bytes, scan, scratch);
    if (done) return records;
    return contract::fail(sqlstate::kDataCorrupted,
                          "the records of " + scan.topic->name + " partition " +
                              std::to_string(scan.partition) + " from offset " +
                              std::to_string(scan.range.first) +
                              " cannot be read: " + std::string(record::error_text(done.error())));
}

}  // namespace dlog::remote
