/// Error messages of this module.
#include "codec/error.h"

#include "base/assert.h"

namespace dlog::codec {

std::string_view error_text(Error error) {
    switch (error) {
        case Error::kUnknownCodec:
            return "unknown compression codec";
        case Error::kTruncated:
            return "the compressed data is truncated";
        case Error::kCorrupt:
            return "the compressed data is corrupt";
        case Error::kTooLarge:
            return "the decompressed data exceeds the size limit";
        case Error::kNoMemory:
            return "no memory for the decompressor";
    }
    DLOG_UNREACHABLE();
}

}  // namespace dlog::codec
