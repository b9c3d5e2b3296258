/// The requests and responses of `dlog-functions`. Both sides are always of the same version.
///
/// A message starts with its kind. Numbers and lengths are zig-zag varints, as in a Kafka record.
/// A record is its offset, its timestamp and its payload with a length. The *payload* is the end of
/// a Kafka record: key, value and headers. Modules read and write it too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "wasm/transform/transformer.h"

namespace dlog::transform {

enum Kind : char {
    // Requests
    kLoad = 'L',       ///< a `Definition`
    kTransform = 'T',  ///< records
    // Responses
    kLoaded = 'K',
    kCannotLoad = 'E',  ///< a message
    kNotLoaded = 'N',   ///< The process is new, and needs `kLoad` first.
    kOutput = 'O',      ///< the following items, of which `kEnd` is the last
    kRecord = 'r',      ///< the index of an output topic, and a record
    kOutLine = 'o',
    kErrorLine = 'e',
    kFailure = 'f',
    kEnd = 'z',  ///< the number of consumed records, and their fuel
};

/// The limits for the output of one input record. A response ends once it has a quarter of either.
/// A header counts as a record, because an empty one takes two bytes here and forty in the node.
inline constexpr std::size_t kOutputBytesMax = 16 << 20;
inline constexpr std::size_t kOutputRecordsMax = 100'000;
/// The limits for a response, including its log lines.
inline constexpr std::size_t kResponseBytesMax = 2 * kOutputBytesMax;
inline constexpr std::size_t kResponseItemsMax = 2 * kOutputRecordsMax;

void put_number(std::string& to, std::int64_t number);
void put_bytes(std::string& to, ByteView bytes);

/// After the first malformed field, it returns only zeros and empty views.
class Reader {
  public:
    explicit Reader(ByteView bytes) : rest_(bytes) {}

    char kind();
    std::int64_t number();
    ByteView bytes();
    std::optional<ByteView> nullable_bytes();

    [[nodiscard]] ByteView rest() const { return rest_; }
    [[nodiscard]] bool is_valid() const { return is_valid_; }
    [[nodiscard]] bool has_more() const { return !rest_.empty(); }
    void fail() { *this = Reader(); }

  private:
    Reader() : is_valid_(false) {}

    ByteView rest_;
    bool is_valid_ = true;
};

/// Sets the key, value and headers of `record`. Returns false if the payload is malformed.
[[nodiscard]] bool decode_payload(ByteView payload, record::Record& record);

[[nodiscard]] std::string encode_load(const Definition& definition);
/// `body` is the request without its kind.
[[nodiscard]] std::optional<Definition> decode_load(ByteView body);

/// Decodes `Input::bytes`.
[[nodiscard]] std::expected<std::vector<record::Record>, std::string> decode_input(ByteView bytes);

/// Decodes a `kOutput` response. Returns nothing if it is malformed, or does not fit a request with
/// `input_count` records for a function with `output_count` topics.
[[nodiscard]] std::optional<Output> decode_output(Buffer response, std::size_t input_count,
                                                  std::size_t output_count);

}  // namespace dlog::transform
