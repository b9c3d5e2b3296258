#include "serde/decoding/record_decoder.h"

#include <utility>

#include "base/assert.h"
#include "base/json_cursor.h"
#include "serde/decoding/table_keys.h"
#include "serde/frame.h"

namespace dlog::decoding {

namespace {

constexpr std::size_t kDecodersBytesMax = 64 << 20;

/// Returns the contents of a JSON string, which may be stored in `json`, or else `json` itself.
std::string_view unquote_key(std::string& json) {
    if (json.size() < 2 || json.front() != '"' || json.back() != '"') return json;
    if (!json.contains('\\')) return std::string_view(json).substr(1, json.size() - 2);
    JsonCursor cursor(json);
    if (!cursor.take_string().empty() && cursor.is_at_end()) json = string_in(json);
    return json;
}

}  // namespace

RecordDecoder::RecordDecoder(TopicSchemasPtr schemas, DecoderOptions options)
    : schemas_(std::move(schemas)), options_(std::move(options)) {
    if (options_.cdc && options_.cdc->unwraps_values) events_.emplace(options_.cdc);
}

DecodedRecord RecordDecoder::decode(std::string_view key, std::string_view value) {
    DecodedRecord record{.key = key, .value = value};
    record.value_schema = unframe(value_, record.value, record);
    if (events_ && record.error.empty()) read_event(record);
    if (options_.cdc && options_.cdc->keys) {
        read_table_key(*options_.cdc->keys, record);
    } else if (schemas_ != nullptr && schemas_->key.exists()) {
        // Binary keys, such as big-endian integers, often look like frames.
        record.key_schema = unframe(key_, record.key, record);
    }
    return record;
}

void RecordDecoder::read_table_key(const cdc::KeyFormat& format, DecodedRecord& record) {
    if (record.key.data() == nullptr) return;
    const std::size_t stored_bytes = record.key.size();
    record.key = key_.text = canonical_key(format, schemas_.get(), record.key, &work_bytes_);
    work_bytes_ += record.key.size();
    if (!format.schema_id()) return;
    if (!record.key.starts_with(kMisfitKeyMark)) {
        record.key_schema = format.schema_id();
    } else if (const auto* version = schemas_ ? schemas_->key.find(*format.schema_id()) : nullptr) {
        // The decoding may have failed only at its limit.
        work_bytes_ += 4 * version->codec.memory_bytes() + 256 * stored_bytes;
    } else {
        record.has_unknown_id = true;
    }
}

void RecordDecoder::read_event(DecodedRecord& record) {
    const bool is_typed =
        record.value_schema &&
        schemas_->value.find(*record.value_schema)->codec.type() != serde::SchemaType::kJson;
    const cdc::EventRow read = events_->read(record.value, is_typed);
    record.error = read.error;
    record.value = read.row;
    if (!read.error.empty()) record.value = row_ = cdc::row_with_error(read);
    work_bytes_ += record.value.size();
}

bool RecordDecoder::read_cells(std::string_view value, std::span<serde::Cell> cells) {
    DLOG_ASSERT(options_.members && options_.members->size() == cells.size(), cells.size());
    const auto frame = serde::read_frame(value);
    if (!frame || schemas_ == nullptr || events_) return false;
    const SchemaVersion* const writer = schemas_->value.find(frame->schema_id);
    if (writer == nullptr) return false;
    const serde::Result<serde::Decoder>& decoder = decoder_for(value_, *writer);
    value_.text.clear();
    return decoder && decoder->read_cells(frame->payload, cells, value_.text);
}

const serde::Result<serde::Decoder>& RecordDecoder::decoder_for(Side& side,
                                                                const SchemaVersion& writer) {
    if (const auto known = side.decoders.find(writer.id); known != side.decoders.end())
        return known->second;
    const Subject& subject = side.is_key ? schemas_->key : schemas_->value;
    const serde::Codec& reader = options_.is_as_written ? writer.codec : subject.latest().codec;
    std::optional<std::span<const std::string>> members;
    if (options_.members && !side.is_key && !events_) members = *options_.members;
    work_bytes_ += writer.codec.memory_bytes() + reader.memory_bytes();
    auto decoder = options_.is_lossless ? serde::Decoder::lossless(writer.codec, reader)
                                        : serde::Decoder::of(writer.codec, reader, members);
    if (side.decoders_bytes > kDecodersBytesMax) {
        side.decoders.clear();
        side.decoders_bytes = 0;
    }
    if (decoder) side.decoders_bytes += decoder->memory_bytes();
    return side.decoders.emplace(writer.id, std::move(decoder)).first->second;
}

serde::Result<void> RecordDecoder::decode_payload(Side& side, const SchemaVersion& writer,
                                                  std::string_view payload) {
    if (options_.is_strict && writer.codec.type() == serde::SchemaType::kJson) {
        if (auto reason = writer.codec.find_error(payload, &work_bytes_))
            return std::unexpected(*std::move(reason));
    }
    const Subject& subject = side.is_key ? schemas_->key : schemas_->value;
    // A decoder would cost more to prepare than a small batch costs to decode.
    if (!options_.members && !options_.is_lossless &&
        (options_.is_as_written || writer.id == subject.latest().id))
        return writer.codec.decode(payload, side.text, &work_bytes_);
    const serde::Result<serde::Decoder>& decoder = decoder_for(side, writer);
    if (!decoder) return std::unexpected(decoder.error());
    return decoder->decode(payload, side.text, &work_bytes_);
}

std::optional<std::int32_t> RecordDecoder::unframe(Side& side, std::string_view& part,
                                                   DecodedRecord& record) {
    const auto frame = serde::read_frame(part);
    if (!frame) return std::nullopt;
    const Subject* subject = nullptr;
    if (schemas_ != nullptr) subject = side.is_key ? &schemas_->key : &schemas_->value;
    const SchemaVersion* const writer = subject ? subject->find(frame->schema_id) : nullptr;
    if (subject != nullptr) work_bytes_ += subject->versions.size() / 8;
    std::string reason;
    if (writer == nullptr) {
        record.has_unknown_id = true;
        reason = ", which is not a version of " +
                 (subject ? "subject " + subject->name : "the topic's subject");
    } else {
        side.text.clear();
        const auto decoded = decode_payload(side, *writer, frame->payload);
        if (decoded) {
            part = side.is_key ? unquote_key(side.text) : side.text;
            return writer->id;
        }
        reason = (options_.is_lossless ? ", and cannot be converted to the latest version: "
                                       : ", but does not match it: ") +
                 decoded.error();
    }
    if (!record.error.empty()) return std::nullopt;
    error_ = std::string(side.is_key ? "the key" : "the value") + " has schema id " +
             std::to_string(frame->schema_id) + reason;
    record.error = error_;
    return std::nullopt;
}

}  // namespace dlog::decoding
