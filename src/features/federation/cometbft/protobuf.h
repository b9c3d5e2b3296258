/// The Protobuf encodings that CometBFT hashes and signs (its spec/core/encoding.md).
#pragma once

#include <cstdint>
#include <optional>
#include <protozero/pbf_writer.hpp>
#include <span>
#include <string>

#include "base/bytes.h"
#include "federation/cometbft/keys.h"

namespace dlog::cometbft {

/// Builds one message. As in proto3, scalar fields with a zero value are omitted.
class Protobuf {
  public:
    Protobuf& number(std::uint32_t field, std::int64_t value) {
        if (value != 0) writer().add_int64(field, value);
        return *this;
    }
    Protobuf& fixed(std::uint32_t field, std::int64_t value) {
        if (value != 0) writer().add_sfixed64(field, value);
        return *this;
    }
    Protobuf& bytes(std::uint32_t field, ByteView value) {
        if (!value.empty()) writer().add_bytes(field, std::string(as_text(value)));
        return *this;
    }
    Protobuf& message(std::uint32_t field, const Protobuf& value) {
        writer().add_message(field, value.encoded_);
        return *this;
    }

    [[nodiscard]] ByteView view() const { return as_bytes(encoded_); }
    /// The message after its length, as a varint.
    [[nodiscard]] std::string delimited() const {
        // A field is encoded in the same way, after a tag of one byte.
        return Protobuf().message(1, *this).encoded_.substr(1);
    }

  private:
    protozero::pbf_writer writer() { return protozero::pbf_writer(encoded_); }

    std::string encoded_;
};

/// A BlockID. It is zero without a hash.
[[nodiscard]] inline Protobuf block_id(const std::optional<Hash>& hash) {
    if (!hash) return Protobuf().message(2, {});
    return Protobuf().bytes(1, *hash).message(2, Protobuf().number(1, 1).bytes(2, *hash));
}

/// The SHA-256 Merkle root of at least one message (RFC 6962 §2.1).
[[nodiscard]] Hash merkle_root(std::span<const Protobuf> messages);

}  // namespace dlog::cometbft
