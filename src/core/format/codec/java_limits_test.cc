#include "codec/java_limits.h"

#include <doctest/doctest.h>
#include <lz4frame.h>

#include <string>

#include "codec/testing_bytes.h"

namespace dlog::codec {
namespace {

/// Compresses more than one block of text.
Bytes frame_of(const LZ4F_frameInfo_t& info) {
    LZ4F_preferences_t preferences{};
    preferences.frameInfo = info;
    std::string text;
    for (int line = 0; line < 10'000; ++line) text += "line " + std::to_string(line) + "\n";
    Bytes frame(LZ4F_compressFrameBound(text.size(), &preferences));
    frame.resize(
        LZ4F_compressFrame(frame.data(), frame.size(), text.data(), text.size(), &preferences));
    return frame;
}

bool is_readable(const Bytes& frame) {
    Decompressor decompressor;
    Bytes storage;
    // is_readable_by_java is defined only for valid streams.
    REQUIRE(decompress_all(decompressor, Compression::kLz4, frame, 1 << 20, storage));
    return is_readable_by_java(Compression::kLz4, frame);
}

TEST_CASE("Java reads LZ4 frames of independent blocks, whatever else their header says") {
    LZ4F_frameInfo_t info{.blockSizeID = LZ4F_max64KB, .blockMode = LZ4F_blockIndependent};
    CHECK(is_readable(frame_of(info)));
    info.contentChecksumFlag = LZ4F_contentChecksumEnabled;
    CHECK(is_readable(frame_of(info)));
    info.blockChecksumFlag = LZ4F_blockChecksumEnabled;
    CHECK(is_readable(frame_of(info)));
    info.contentSize = 1;  // The library fills in the real size.
    CHECK(is_readable(frame_of(info)));
    info.blockSizeID = LZ4F_max4MB;
    CHECK(is_readable(frame_of(info)));
}

TEST_CASE("Java does not read LZ4 frames with linked blocks, a dictionary or an empty block") {
    LZ4F_frameInfo_t info{.blockSizeID = LZ4F_max64KB, .blockMode = LZ4F_blockLinked};
    CHECK_FALSE(is_readable(frame_of(info)));
    info.blockMode = LZ4F_blockIndependent;
    info.dictID = 7;
    CHECK_FALSE(is_readable(frame_of(info)));
    info.dictID = 0;
    const Bytes plain = frame_of(info);
    for (const Bytes& empty : {Bytes{0, 0, 0, 0x80}, Bytes{1, 0, 0, 0, 0}}) {
        Bytes frame = plain;
        frame.insert(frame.end() - 4, empty.begin(), empty.end());
        CHECK_FALSE(is_readable(frame));
    }
}

}  // namespace
}  // namespace dlog::codec
