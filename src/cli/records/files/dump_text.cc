#include <cstdio>

#include "base/hex.h"
#include "base/time_text.h"
#include "cli/records/files/dump_sink.h"
#include "cli/records/files/log_dump.h"
#include "record/reader.h"
#include "storage/segment.h"

namespace dlog::cli {

namespace {

void print_dump(const std::string& text) {
    std::fwrite(text.data(), 1, text.size(), stdout);
}

std::string shown_time(Timestamp time) {
    return time.ms < 0 ? "none" : utc_text(time);
}

/// Quotes bytes for single-line output. Bytes other than printable ASCII become \xNN.
std::string quoted(const std::optional<ByteView>& bytes) {
    if (!bytes.has_value()) return "null";
    std::string out = "\"";
    for (const std::uint8_t byte : *bytes) {
        if (byte == '"' || byte == '\\') {
            out += '\\';
            out += static_cast<char>(byte);
        } else if (byte < 0x20 || byte >= 0x7f) {
            out += "\\x" + hex(byte, 2);
        } else {
            out += static_cast<char>(byte);
        }
    }
    return out + '"';
}

void print_producers(const storage::ProducerMap& producers) {
    for (const ProducerId id : sorted_ids(producers)) {
        const storage::ProducerState& state = producers.at(id);
        std::string line = "producer " + std::to_string(id.value) + ": epoch " +
                           std::to_string(std::int64_t{state.epoch.value});
        if (state.batch_count > 0) {
            const storage::ProducerBatch& last = state.batches[state.batch_count - 1U];
            line += ", last sequence " + std::to_string(std::int64_t{last.last_sequence}) +
                    " at offset " + std::to_string(last.last_offset.value);
        }
        print_dump(line + '\n');
    }
}

class TextSink final : public DumpSink {
  public:
    explicit TextSink(bool shows_values) : shows_values_(shows_values) {}

    void record(const record::Record& record) override {
        std::string line =
            "  record " + std::to_string(record.offset.value) + " " + shown_time(record.timestamp);
        if (shows_values_) {
            line += " key=" + quoted(record.key) + " value=" + quoted(record.value);
        } else {
            line += " key_bytes=" +
                    (record.key ? std::to_string(std::uint64_t{record.key->size()}) : "null");
            line += " value_bytes=" +
                    (record.value ? std::to_string(std::uint64_t{record.value->size()}) : "null");
        }
        record::RecordHeaders headers = record.headers;
        while (headers.count() > 0) {
            const record::RecordHeader header = headers.next();
            line += " " + quoted(header.key) + "=" + quoted(header.value);
        }
        print_dump(line + '\n');
    }

    void batch(const ScannedBatch& batch) override {
        const record::BatchHeader& header = batch.header;
        std::string line = "batch at " + std::to_string(batch.position) + ": offsets " +
                           std::to_string(header.base_offset.value) + "-" +
                           std::to_string(header.last_offset().value) +
                           " records=" + std::to_string(std::int64_t{header.record_count}) +
                           " bytes=" + std::to_string(std::uint64_t{header.size_bytes()}) +
                           " epoch=" + std::to_string(std::int64_t{header.leader_epoch.value}) +
                           " compression=" + std::string(compression_text(header.compression())) +
                           " time=" + shown_time(header.base_timestamp) + ".." +
                           shown_time(header.max_timestamp);
        if (header.has_log_append_time()) line += " log_append_time";
        if (header.is_transactional()) line += " transactional";
        if (header.is_control()) line += " control";
        if (header.has_producer()) {
            line += " producer=" + std::to_string(header.producer_id.value) + "/" +
                    std::to_string(std::int64_t{header.producer_epoch.value}) +
                    " sequence=" + std::to_string(std::int64_t{header.base_sequence});
        }
        print_dump(line + '\n');
    }

    void corruption(const ScannedCorruption& corruption) override {
        std::string line = "CORRUPT at " + std::to_string(corruption.position) + ": " +
                           std::string(storage::corruption_reason_text(corruption.reason)) + "; ";
        line += std::to_string(corruption.end_position - corruption.position) + " bytes";
        if (corruption.next_offset != kNoOffset) {
            line += ", offsets " + std::to_string(corruption.first_offset.value) + "-" +
                    std::to_string(corruption.next_offset.value - 1) +
                    " are lost, the next intact batch is at " +
                    std::to_string(corruption.end_position);
        } else {
            line += " to the end of the file, no intact batch follows";
        }
        print_dump(line + '\n');
    }

    void unreadable_records(std::string_view reason) override {
        print_dump("  CORRUPT records: " + std::string(reason) + '\n');
    }

    void segment(const std::string&, const SegmentSum& sum) override {
        print_dump(std::to_string(sum.batches) + " batches, " + std::to_string(sum.records) +
                   " records, " + std::to_string(sum.size_bytes) + " bytes, next offset " +
                   std::to_string(sum.next_offset.value) + '\n');
    }

    void index(const std::string&, const storage::SegmentIndex& index) override {
        print_dump("covers offsets " + std::to_string(index.base_offset().value) + "-" +
                   std::to_string(index.covers_to().offset.value - 1) + ", bytes 0-" +
                   std::to_string(index.covers_to().position) + ", " +
                   std::to_string(std::uint64_t{index.entry_count()}) + " entries\n");
        for (const storage::IndexEntry& entry : entries_of(index)) {
            print_dump("offset " + std::to_string(entry.offset.value) + " at " +
                       std::to_string(entry.position) + '\n');
        }
    }

    void checkpoint(const std::string&, const storage::LogImage& image) override {
        const storage::LogPosition point = image.recovery_point();
        print_dump("log start offset " + std::to_string(image.log_start_offset.value) +
                   ", recovery point offset " + std::to_string(point.offset.value) + " at " +
                   std::to_string(point.position) + " of " +
                   storage::segment_file_name(point.segment, storage::FileKind::kLog) +
                   (image.is_clean ? ", clean shutdown" : ", unclean shutdown") + '\n');
        if (image.has_remote_range()) {
            print_dump("local log start offset " + std::to_string(image.remote_end.value) + '\n');
        }
        for (const storage::Segment& segment : image.segments) {
            print_dump("segment " + std::to_string(segment.base_offset.value) + ": end offset " +
                       std::to_string(segment.end_offset.value) + ", " +
                       std::to_string(segment.size_bytes) + " bytes, latest time " +
                       shown_time(segment.max_timestamp) + '\n');
        }
        for (const storage::EpochStart& epoch : image.epochs) {
            print_dump("leader epoch " + std::to_string(std::int64_t{epoch.epoch.value}) +
                       " from offset " + std::to_string(epoch.start_offset.value) + '\n');
        }
        print_producers(image.producers);
    }

    void corrupt_file(const std::string& path, std::string_view reason,
                      std::string_view remedy) override {
        print_dump("CORRUPT: " + path + ": " + std::string(reason) + " (" + std::string(remedy) +
                   ")\n");
    }

  private:
    const bool shows_values_;
};

}  // namespace

std::string_view compression_text(codec::Compression compression) {
    static constexpr std::string_view kNames[] = {"none", "gzip", "snappy", "lz4", "zstd"};
    const auto index = static_cast<std::size_t>(compression);
    return index < std::size(kNames) ? kNames[index] : "unknown";
}

std::unique_ptr<DumpSink> text_sink(const DumpOptions& options) {
    return std::make_unique<TextSink>(options.shows_values);
}

}  // namespace dlog::cli
