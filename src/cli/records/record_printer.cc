#include "cli/records/record_printer.h"

#include <memory>
#include <utility>

#include "base/result.h"
#include "cli/session.h"
#include "client/partition_text.h"
#include "port/spawn.h"
#include "protocol/messages/describe_schemas.h"
#include "record/error.h"
#include "serde/decoding/stored_record.h"
#include "serde/frame.h"

namespace dlog::cli {

port::Task<client::Result<Offset>> RecordPrinter::print(const client::Fetched* fetched,
                                                        Offset end) {
    Offset written = fetched->from;
    Offset next = fetched->from;
    has_current_schemas_ = false;
    for (const ByteView batch : fetched->batches) {
        if (next >= end || is_done()) break;
        auto reader = record::BatchReader::open(batch, scratch_);
        record::Result<bool> has_more = true;
        if (!reader) has_more = unexpected(reader.error());
        while (has_more && *has_more) {
            has_more = append(*reader, *fetched, end, next);
            if (out_.size() < kOutputBytes && !held_) continue;
            if (!co_await flush()) co_return written;
            written = next;
            if (!held_) continue;
            const auto loaded = co_await load_schemas(fetched->topic);
            if (loaded) continue;
            held_.reset();
            co_return unexpected(loaded.error());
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
        if (held_) {
            record = *std::exchange(held_, std::nullopt);
        } else {
            DLOG_TRY_ASSIGN(const bool is_there, reader.next(record));
            if (!is_there) return false;
        }
        if (record.offset < fetched.from) continue;
        if (record.offset >= end) {
            next = end;
            return false;
        }
        if (!decode(fetched.topic, record)) {
            held_ = record;
            return true;
        }
        const std::size_t start = out_.size();
        if (plan_.is_json) {
            out_ += record_json(fetched.topic, fetched.partition, record) + '\n';
        } else {
            plan_.format.append(out_, fetched.topic, fetched.partition, record);
        }
        next = record.offset + 1;
        ++printed_;
        if (plan_.orders_by_vlsn) order_by_vlsn(record, start);
    }
    return true;
}

void RecordPrinter::order_by_vlsn(const record::Record& record, std::size_t start) {
    std::optional<std::string_view> vlsn;
    for (record::RecordHeaders rest = record.headers; rest.count() > 0;) {
        const record::RecordHeader header = rest.next();
        if (as_text(header.key) == primitives::kVlsnHeader)
            vlsn = as_text(header.value.value_or(ByteView()));
    }
    if (!vlsn) return;
    std::vector<std::string> ready;
    const auto added = order_.add(*vlsn, out_.substr(start), ready);
    if (!added) order_error_ = added.error().message;
    out_.resize(start);
    --printed_;
    for (std::size_t i = 0; i < ready.size() && !is_done(); ++i, ++printed_) out_ += ready[i];
}

std::string RecordPrinter::vlsn_failure() const {
    if (is_done() || order_.pending() == 0) return order_error_;
    return std::to_string(order_.pending()) +
           " records were not printed, because earlier VLSNs of their writers are missing";
}

bool RecordPrinter::decode(const std::string& topic, record::Record& record) {
    const auto is_framed = [](const std::optional<ByteView>& part) {
        return part && serde::read_frame(as_text(*part));
    };
    if (is_raw_ || !(is_framed(record.key) || is_framed(record.value))) return true;
    const auto decoder = decoders_.find(topic);
    if (decoder == decoders_.end()) return false;
    const decoding::DecodedRecord decoded = decoding::decode_stored(decoder->second, record);
    if (decoded.has_unknown_id && !has_current_schemas_) return false;
    record = decoding::with_parts(record, decoded);
    return true;
}

port::Task<client::Result<void>> RecordPrinter::load_schemas(std::string topic) {
    const auto failure = [&](protocol::ErrorCode code, const std::string& reason) {
        return unexpected(client::broker_error(
            code, "the schemas of " + topic + ": " + reason + "; --raw prints the stored bytes"));
    };
    protocol::DescribeSchemasRequest request;
    request.topic = topic;
    const auto response = co_await session_.cluster.call_any(request, session_.deadline());
    // Apache Kafka has no registry.
    is_raw_ = !response && response.error().kind == client::ErrorKind::kUnsupported;
    if (is_raw_) co_return {};
    if (!response) co_return unexpected(response.error());
    if ((*response)->error_code != protocol::ErrorCode::kNone)
        co_return failure((*response)->error_code, (*response)->error_message);
    auto schemas = std::make_shared<decoding::TopicSchemas>(topic);
    for (const auto& [is_key, id, compiled] : (*response)->schemas) {
        if (const auto added = schemas->add(is_key, id, as_text(compiled)); !added)
            co_return failure(protocol::ErrorCode::kCorruptMessage, added.error());
    }
    decoders_.insert_or_assign(
        topic, decoding::RecordDecoder(std::move(schemas), {.is_as_written = true}));
    has_current_schemas_ = true;
    co_return {};
}

/// Returns false if standard output is closed.
port::Task<bool> RecordPrinter::flush() {
    if (!out_.empty() && !is_closed_) {
        bool is_written = false;
        co_await session_.ports.spawn.offload([&] { is_written = write_out(out_); });
        is_closed_ = !is_written;
    }
    out_.clear();
    co_return !is_closed_;
}

}  // namespace dlog::cli
