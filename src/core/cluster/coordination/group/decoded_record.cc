#include "coordination/group/decoded_record.h"

#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "coordination/group/records.h"

namespace dlog::coordination {

namespace {

/// The legacy record type of offset commit keys. It has the same fields as type 1.
constexpr std::int16_t kOldOffsetCommitType = 0;

template <class Kind>
struct KindOf;
template <class Key, class Value>
struct KindOf<Decoded<Key, Value>> {
    static std::expected<DecodedRecord, std::string> decode(ByteView fields,
                                                            std::optional<ByteView> bytes) {
        auto key = decode_key<Key>(fields);
        if (!key) return std::unexpected("invalid key: " + key.error());
        Decoded<Key, Value> record{.key = *std::move(key), .value = std::nullopt};
        if (!bytes) return record;
        auto value = decode_value<Value>(*bytes);
        if (!value) return std::unexpected("invalid value: " + value.error());
        record.value = *std::move(value);
        return record;
    }
    static constexpr std::int16_t kType = Key::kId;
};

/// Tries the alternatives of DecodedRecord, starting at `kIndex`.
template <std::size_t kIndex = 1>
std::expected<DecodedRecord, std::string> decode_type(std::int16_t type, ByteView fields,
                                                      std::optional<ByteView> value) {
    if constexpr (kIndex == std::variant_size_v<DecodedRecord>) {
        return std::unexpected("record type " + std::to_string(type) + " is unknown");
    } else {
        using Kind = KindOf<std::variant_alternative_t<kIndex, DecodedRecord>>;
        if (type == Kind::kType) return Kind::decode(fields, value);
        return decode_type<kIndex + 1>(type, fields, value);
    }
}

}  // namespace

std::expected<DecodedRecord, std::string> decode_record(ByteView key,
                                                        std::optional<ByteView> value) {
    protocol::Reader reader(key);
    std::int16_t type = 0;
    reader.read(type);
    std::expected<DecodedRecord, std::string> decoded =
        std::unexpected("the key has no record type");
    if (reader.ok()) {
        if (type == kOldOffsetCommitType) type = OffsetCommitKey::kId;
        decoded = decode_type(type, reader.rest(), value);
    }
    if (!decoded && !value) return TombstoneOfUnknown{};
    return decoded;
}

}  // namespace dlog::coordination
