/// Converts a record to the fields that its Merkle leaf covers.
#pragma once

#include <span>
#include <vector>

#include "merkle/leaf.h"
#include "record/reader.h"

namespace dlog::leaves {

[[nodiscard]] inline std::vector<merkle::HeaderFields> header_fields(
    record::RecordHeaders headers) {
    std::vector<merkle::HeaderFields> fields;
    while (headers.count() > 0) {
        const record::RecordHeader header = headers.next();
        fields.push_back({.key = header.key, .value = header.value});
    }
    return fields;
}

/// `headers` must be the result of `header_fields` for this record.
[[nodiscard]] inline merkle::RecordFields fields_of(const record::Record& record, bool is_control,
                                                    std::span<const merkle::HeaderFields> headers) {
    return {.is_control = is_control,
            .offset = record.offset,
            .timestamp = record.timestamp,
            .key = record.key,
            .headers = headers,
            .value = record.value};
}

}  // namespace dlog::leaves
