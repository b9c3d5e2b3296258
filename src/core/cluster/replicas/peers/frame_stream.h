/// Reads frames from a connection.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <string_view>

#include "base/buffer.h"
#include "consensus/raft/frame.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::peers {

struct Frame {
    consensus::raft::FrameHead head;
    Buffer text;
    Buffer records;

    [[nodiscard]] std::size_t size_bytes() const {
        return consensus::raft::kFrameHeadBytes + text.size() + records.size();
    }
};

enum class FrameFault : std::uint8_t {
    kFinished,            ///< The peer closed between two frames.
    kBroken,              ///< The connection failed, or ended within a frame.
    kMalformed,           ///< The frame is invalid, too large or corrupt.
    kUnsupportedVersion,  ///< The frame has another format version.
};

[[nodiscard]] std::string_view frame_fault_name(FrameFault fault);

/// Frame size limits. A larger frame is rejected before it is read.
struct FrameBounds {
    std::uint32_t text_bytes = 0;
    std::uint32_t records_bytes = 0;
};

/// Reads ahead, so that small frames are read in bulk and large ones without a copy. The connection
/// must outlive the reader.
class FrameReader {
  public:
    explicit FrameReader(port::Connection& connection) : connection_(connection) {}
    FrameReader(const FrameReader&) = delete;
    FrameReader& operator=(const FrameReader&) = delete;

    /// Reads the next frame and verifies its header and `text`, but not its `records`. A frame
    /// above 1 MiB is allocated incrementally, up to four times the bytes received so far.
    [[nodiscard]] port::Task<std::expected<Frame, FrameFault>> next(FrameBounds bounds);

  private:
    using Head = std::array<std::uint8_t, consensus::raft::kFrameHeadBytes>;
    [[nodiscard]] port::Task<std::expected<Head, FrameFault>> read_head();
    [[nodiscard]] port::Task<std::expected<Buffer, FrameFault>> read(std::size_t size);
    std::size_t take(MutableBytes into);

    port::Connection& connection_;
    /// The unconsumed read-ahead bytes are [from_, to_).
    std::array<std::uint8_t, 4096> ahead_;
    std::size_t from_ = 0;
    std::size_t to_ = 0;
};

}  // namespace dlog::peers
