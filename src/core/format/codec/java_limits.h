/// Detects compressed data that our libraries accept but Kafka's Java clients reject.
#pragma once

#include "base/bytes.h"
#include "codec/compression.h"

namespace dlog::codec {

/// Returns true if Java consumers can read `compressed`, which a Decompressor must already have
/// read to its end. An unreadable batch would block a consumer permanently.
[[nodiscard]] bool is_readable_by_java(Compression compression, ByteView compressed);

}  // namespace dlog::codec
