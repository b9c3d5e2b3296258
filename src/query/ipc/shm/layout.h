/// Where everything lies in the memory that a node shares with a process of its SQL engine.
#pragma once

#include <cstddef>
#include <memory>
#include <span>

#include "base/bytes.h"
#include "ipc/shm/note.h"
#include "ipc/shm/page.h"

namespace dlog::shm {

/// A core reads at most so many bytes of a partition at a time.
constexpr std::size_t kSlotBytes = std::size_t{2} << 20;
/// Enough for the scans that run at a time, each with a slot ahead. Without a free one, records go
/// through the stream.
constexpr std::size_t kSlotsOfCore = 16;
/// The node's memory has so much for each core: its slots, and then its page.
constexpr std::size_t kCoreBytes = kSlotBytes * kSlotsOfCore + sizeof(Page);

/// Connections of a core that the engine can have at a time.
constexpr std::size_t kNotesOfCore = 4096;
/// The engine's memory has so much for each core.
constexpr std::size_t kCoreNotesBytes = kNotesOfCore * sizeof(Note);

/// `memory` is the node's, and `Bytes` are ByteView or MutableBytes.
template <class Bytes>
[[nodiscard]] Bytes slots_in(Bytes memory, std::size_t core) {
    return memory.subspan(core * kCoreBytes, kSlotBytes * kSlotsOfCore);
}
[[nodiscard]] inline const Page& page_in(ByteView memory, std::size_t core) {
    return *reinterpret_cast<const Page*>(std::to_address(slots_in(memory, core).end()));
}
[[nodiscard]] inline Page& page_in(MutableBytes memory, std::size_t core) {
    return *reinterpret_cast<Page*>(std::to_address(slots_in(memory, core).end()));
}

/// `memory` is the engine's.
[[nodiscard]] inline std::span<Note> notes_in(MutableBytes memory, std::size_t core) {
    const MutableBytes part = memory.subspan(core * kCoreNotesBytes, kCoreNotesBytes);
    return {reinterpret_cast<Note*>(part.data()), kNotesOfCore};
}

}  // namespace dlog::shm
