#include "cli/records/record_printer.h"

#include "base/result.h"
#include "cli/session.h"
#include "client/partition_text.h"
#include "record/error.h"

namespace dlog::cli {

port::Task<client::Result<Offset>> RecordPrinter::print(const client::Fetched* fetched,
                                                        Offset end) {
    Offset written = fetched->from;
    Offset next = fetched->from;
    for (const ByteView batch : fetched->batches) {
        if (next >= end || is_done()) break;
        auto reader = record::BatchReader::open(batch, scratch_);
        record::Result<bool> has_more = true;
        if (!reader) has_more = unexpected(reader.error());
        while (has_more && *has_more) {
            has_more = append(*reader, *fetched, end, next);
            if (out_.size() < kOutputBytes) continue;
            if (!co_await flush()) co_return written;
            written = next;
        }
        if (!has_more) {
            static_cast<void>(co_await flush());
            co_return unexpected(
                client::unreadable(fetched->topic, fetched->partition, has_more.error()));
        }
    }
    const bool is_cut = next >= end || is_done();
    if (!co_await flush()) co_return written;
    co_return is_cut ? next : fetched->next_offset;
}

/// Buffers formatted records until the buffer is full. Returns false when the batch is finished or
/// a limit is reached. Sets `next` to the offset after the last buffered record.
record::Result<bool> RecordPrinter::append(record::BatchReader& reader,
                                           const client::Fetched& fetched, Offset end,
                                           Offset& next) {
    if (reader.header().is_control()) return false;
    record::Record record;
    while (out_.size() < kOutputBytes) {
        if (is_done()) return false;
        DLOG_TRY_ASSIGN(const bool is_there, reader.next(record));
        if (!is_there) return false;
        if (record.offset < fetched.from) continue;
        if (record.offset >= end) {
            next = end;
            return false;
        }
        if (plan_.is_json) {
            out_ += record_json(fetched.topic, fetched.partition, record) + '\n';
        } else {
            plan_.format.append(out_, fetched.topic, fetched.partition, record);
        }
        next = record.offset + 1;
        ++printed_;
    }
    return true;
}

/// Returns false if standard output is closed.
port::Task<bool> RecordPrinter::flush() {
    if (!out_.empty() && !is_closed_) {
        bool is_written = false;
        co_await spawn_.offload([&] { is_written = write_out(out_); });
        is_closed_ = !is_written;
    }
    out_.clear();
    co_return !is_closed_;
}

}  // namespace dlog::cli
