/// Encodes RPC bodies. A body is one schema record with its id and version.
#pragma once

#include <optional>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "protocol/record_variant.h"
#include "protocol/writer.h"

namespace dlog::replicas {

template <class Record>
[[nodiscard]] Buffer encode_body(Record record) {
    protocol::Writer writer;
    const auto written = protocol::write_record(writer, std::variant<Record>(std::move(record)));
    DLOG_ASSERT(written.has_value());
    return writer.take();
}

/// Returns nullopt if the bytes are not such a record, or have an unknown version.
template <class Record>
[[nodiscard]] std::optional<Record> decode_body(ByteView bytes) {
    auto record = protocol::read_record<std::variant<Record>>(bytes);
    if (!record) return std::nullopt;
    return std::get<Record>(*std::move(record));
}

}  // namespace dlog::replicas
