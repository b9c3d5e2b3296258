/// Writes Avro's binary encoding and its container files (Avro 1.12), as far as manifests need.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace dlog::iceberg {

/// Also appends an `int`, the length of a block, or the branch of a union.
void append_avro_long(std::string& to, std::int64_t number);
/// Also appends a `string`.
void append_avro_bytes(std::string& to, std::string_view bytes);

/// A file with one uncompressed block: `records` are `count` encoded values of `schema`.
[[nodiscard]] std::string avro_file(std::string_view schema,
                                    std::map<std::string, std::string> metadata, std::size_t count,
                                    std::string_view records);

}  // namespace dlog::iceberg
