/// The layout of the memory shared between a node and an SQL engine process.
#pragma once

#include <cstddef>
#include <memory>
#include <span>

#include "base/bytes.h"
#include "wire/ipc/shm/note.h"
#include "wire/ipc/shm/page.h"

namespace dlog::shm {

/// The size of a slot, which is a shared memory buffer for records. A core reads at most this many
/// bytes from a partition at a time.
constexpr std::size_t kSlotBytes = std::size_t{2} << 20;
/// The number of slots per core: enough for each concurrent scan to prefetch into one. If no slot
/// is free, records are sent over the socket.
constexpr std::size_t kSlotsOfCore = 16;
/// The size of each core's part of the node-written memory: its slots, followed by its `Page`.
constexpr std::size_t kCoreBytes = kSlotBytes * kSlotsOfCore + sizeof(Page);

/// The maximum number of sockets that one core can hand off to the engine at a time.
constexpr std::size_t kNotesOfCore = 4096;
/// The size of each core's part of the engine-written memory.
constexpr std::size_t kCoreNotesBytes = kNotesOfCore * sizeof(Note);

/// Returns a core's slots. `memory` is the shared memory that the node writes. `Bytes` is ByteView
/// or MutableBytes.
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

/// Returns a core's `Note` entries. `memory` is the shared memory that the engine writes.
[[nodiscard]] inline std::span<Note> notes_in(MutableBytes memory, std::size_t core) {
    const MutableBytes part = memory.subspan(core * kCoreNotesBytes, kCoreNotesBytes);
    return {reinterpret_cast<Note*>(part.data()), kNotesOfCore};
}

}  // namespace dlog::shm
