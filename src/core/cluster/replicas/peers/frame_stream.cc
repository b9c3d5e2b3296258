#include "replicas/peers/frame_stream.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/result.h"

namespace dlog::peers {

namespace raft = consensus::raft;

namespace {

constexpr std::size_t kFirstStepBytes = std::size_t{1} << 20;

FrameFault frame_fault_of(consensus::Error error) {
    return error == consensus::Error::kUnsupportedVersion ? FrameFault::kUnsupportedVersion
                                                          : FrameFault::kMalformed;
}

}  // namespace

std::string_view frame_fault_name(FrameFault fault) {
    switch (fault) {
        case FrameFault::kFinished:
            return "the peer closed the connection";
        case FrameFault::kBroken:
            return "the connection broke";
        case FrameFault::kMalformed:
            return "the peer sent a malformed frame";
        case FrameFault::kUnsupportedVersion:
            return "the peer has another format version: run the same dlog on all nodes, and see "
                   "\"Move data between formats\" in docs/guides/cluster/install.md";
    }
    return "unknown fault";
}

std::size_t FrameReader::take(MutableBytes into) {
    const std::size_t size = std::min(into.size(), to_ - from_);
    std::memcpy(into.data(), ahead_.data() + from_, size);
    from_ += size;
    return size;
}

port::Task<std::expected<FrameReader::Head, FrameFault>> FrameReader::read_head() {
    Head head{};
    for (std::size_t filled = take(head); filled < head.size();
         filled += take(MutableBytes(head).subspan(filled))) {
        const auto count = co_await connection_.read(ahead_);
        if (!count) co_return std::unexpected(FrameFault::kBroken);
        if (*count == 0) {
            co_return std::unexpected(filled == 0 ? FrameFault::kFinished : FrameFault::kBroken);
        }
        from_ = 0;
        to_ = *count;
    }
    co_return head;
}

port::Task<std::expected<Buffer, FrameFault>> FrameReader::read(std::size_t size) {
    Buffer bytes = Buffer::allocate(std::min(size, kFirstStepBytes));
    for (std::size_t filled = take(bytes.mutable_view()); filled < size;) {
        if (filled == bytes.size()) {
            Buffer larger = Buffer::allocate(std::min(size, filled * 4));
            std::memcpy(larger.mutable_data(), bytes.data(), filled);
            bytes = std::move(larger);
        }
        const auto count = co_await connection_.read(bytes.mutable_view().subspan(filled));
        if (!count || *count == 0) co_return std::unexpected(FrameFault::kBroken);
        filled += *count;
    }
    co_return bytes;
}

port::Task<std::expected<Frame, FrameFault>> FrameReader::next(FrameBounds bounds) {
    DLOG_CO_TRY_ASSIGN(const Head head, co_await read_head());
    const auto decoded = raft::decode_frame_head(head);
    if (!decoded) co_return std::unexpected(frame_fault_of(decoded.error()));
    if (decoded->text_bytes > bounds.text_bytes || decoded->records_bytes > bounds.records_bytes) {
        co_return std::unexpected(FrameFault::kMalformed);
    }
    Frame frame{.head = *decoded};
    DLOG_CO_TRY_ASSIGN(frame.text, co_await read(decoded->text_bytes));
    // Verify the checksum before allocating for records: a corrupt header could claim any size.
    if (!raft::is_intact(head, frame.text.view())) {
        co_return std::unexpected(FrameFault::kMalformed);
    }
    DLOG_CO_TRY_ASSIGN(frame.records, co_await read(decoded->records_bytes));
    co_return frame;
}

}  // namespace dlog::peers
