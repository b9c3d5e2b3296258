/// Applies a `RecordDecoder` to the records of a batch.
#pragma once

#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "record/reader.h"
#include "serde/decoding/record_decoder.h"

namespace dlog::decoding {

[[nodiscard]] inline DecodedRecord decode_stored(RecordDecoder& decoder,
                                                 const record::Record& stored) {
    const auto text_of = [](const std::optional<ByteView>& part) {
        if (!part) return std::string_view();
        return part->empty() ? std::string_view("") : as_text(*part);
    };
    return decoder.decode(text_of(stored.key), text_of(stored.value));
}

/// Returns `stored` with the key and value of `decoded`.
[[nodiscard]] inline record::Record with_parts(record::Record stored,
                                               const DecodedRecord& decoded) {
    const auto bytes_of = [](std::string_view text) {
        return text.data() == nullptr ? std::nullopt : std::optional(as_bytes(text));
    };
    stored.key = bytes_of(decoded.key);
    stored.value = bytes_of(decoded.value);
    return stored;
}

}  // namespace dlog::decoding
