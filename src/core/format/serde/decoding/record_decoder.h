/// Converts a stored record into the key text and the JSON value that the rest of DLog reads.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "serde/cdc/event_reader.h"
#include "serde/cdc/table_format.h"
#include "serde/codec.h"
#include "serde/decoding/topic_schemas.h"

namespace dlog::decoding {

/// The most `work_bytes` that one batch may take on a thread that users share: about 2 seconds.
inline constexpr std::size_t kBatchWorkBytesMax = 200'000'000;

struct DecoderOptions {
    /// If set, keys become canonical (`table_keys.h`), and change events become rows or tombstones.
    cdc::TableFormatPtr cdc = {};
    /// If set, the value needs to have only these top-level members, which must be distinct.
    std::optional<std::vector<std::string>> members = {};
    /// Keeps the shape of each record's own schema version, instead of that of the latest.
    bool is_as_written = false;
    /// Also validates JSON payloads against their JSON Schema, as `schema.validation` does.
    bool is_strict = false;
    /// A record is invalid if the latest version cannot hold all of it. See `serde::Decoder`.
    bool is_lossless = false;
};

/// The views refer to the stored record or to the decoder, and are valid until its next call. A
/// null `data()` means a null key or value. A part that needs no decoding, or cannot be decoded, is
/// the stored one.
struct DecodedRecord {
    /// A framed string is its text. Any other framed key is JSON: `7`, `{"id":7}`.
    std::string_view key;
    std::string_view value;
    /// The ids of the schemas with which the parts were decoded.
    std::optional<std::int32_t> key_schema = {};
    std::optional<std::int32_t> value_schema = {};
    /// Why a part could not be decoded, without a final period. Empty if there is no error.
    std::string_view error = {};
    /// A frame has an id that is not a version of its subject. The error is final only if the
    /// decoder's schemas are newer than the record.
    bool has_unknown_id = false;
};

/// Pure and not thread-safe. It prepares each schema version at its first record, so keep it for
/// many records.
class RecordDecoder {
  public:
    /// `schemas` may be null. A framed value then has an unknown id.
    explicit RecordDecoder(TopicSchemasPtr schemas, DecoderOptions options = {});

    [[nodiscard]] DecodedRecord decode(std::string_view key, std::string_view value);
    /// A faster way to get `DecoderOptions::members`, with one cell for each. Returns false if the
    /// record needs `decode`. The cells are valid until the next call.
    [[nodiscard]] bool read_cells(std::string_view value, std::span<serde::Cell> cells);
    /// The cost so far, in the unit of `serde::Codec::decode`. It can far exceed the input.
    [[nodiscard]] std::size_t work_bytes() const { return work_bytes_; }

  private:
    /// The state for keys, or for values.
    struct Side {
        bool is_key = false;
        /// By writer id. Each includes the reader's fields, so their sum is limited.
        std::map<std::int32_t, serde::Result<serde::Decoder>> decoders = {};
        std::size_t decoders_bytes = 0;
        std::string text = {};
    };

    const serde::Result<serde::Decoder>& decoder_for(Side& side, const SchemaVersion& writer);
    /// Appends to the side's text.
    serde::Result<void> decode_payload(Side& side, const SchemaVersion& writer,
                                       std::string_view payload);
    /// Decodes a framed `part` in place, and returns its schema id. Otherwise notes the error.
    std::optional<std::int32_t> unframe(Side& side, std::string_view& part, DecodedRecord& record);
    void read_table_key(const cdc::KeyFormat& format, DecodedRecord& record);
    void read_event(DecodedRecord& record);

    TopicSchemasPtr schemas_;
    DecoderOptions options_;
    Side key_{.is_key = true};
    Side value_;
    std::optional<cdc::EventReader> events_;
    std::string row_;
    std::string error_;
    std::size_t work_bytes_ = 0;
};

}  // namespace dlog::decoding
