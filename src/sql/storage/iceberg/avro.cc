#include "iceberg/avro.h"

#include "base/assert.h"
#include "codec/varint.h"

namespace dlog::iceberg {
namespace {

constexpr std::string_view kMagic = "Obj\x01";
constexpr std::string_view kSyncMarker = "dlog.sync.marker";
static_assert(kSyncMarker.size() == 16);

}  // namespace

void append_avro_long(std::string& to, std::int64_t number) {
    // An Avro long has the same encoding as a Kafka varlong.
    std::uint8_t bytes[codec::varlong_size(INT64_MIN)];
    to.append(bytes, codec::write_varlong(bytes, number));
}

void append_avro_bytes(std::string& to, std::string_view bytes) {
    append_avro_long(to, std::ssize(bytes));
    to += bytes;
}

std::string avro_file(std::string_view schema, std::map<std::string, std::string> metadata,
                      std::size_t count, std::string_view records) {
    DLOG_ASSERT((count == 0) == records.empty(), count, records.size());
    metadata["avro.schema"] = schema;
    metadata["avro.codec"] = "null";
    std::string file(kMagic);
    append_avro_long(file, std::ssize(metadata));
    for (const auto& [name, value] : metadata) {
        append_avro_bytes(file, name);
        append_avro_bytes(file, value);
    }
    append_avro_long(file, 0);
    file += kSyncMarker;
    if (count == 0) return file;
    append_avro_long(file, static_cast<std::int64_t>(count));
    append_avro_bytes(file, records);
    file += kSyncMarker;
    return file;
}

}  // namespace dlog::iceberg
