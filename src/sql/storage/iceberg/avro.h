/// Writes the subset of Avro's binary encoding and container files (Avro 1.12) that manifests need.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace dlog::iceberg {

/// Appends a `long`. The encoding is the same for an `int`, a block length and a union index.
void append_avro_long(std::string& to, std::int64_t number);
/// Appends `bytes` or a `string`.
void append_avro_bytes(std::string& to, std::string_view bytes);

/// A file with one uncompressed block: `records` are `count` encoded values of `schema`.
[[nodiscard]] std::string avro_file(std::string_view schema,
                                    std::map<std::string, std::string> metadata, std::size_t count,
                                    std::string_view records);

}  // namespace dlog::iceberg
