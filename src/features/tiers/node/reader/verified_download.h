/// Downloads parts of a remote segment, and checks them against the hashes that its list entry
/// commits to. Nothing here is cached. Pointers must outlive the call.
#pragma once

#include <cstddef>
#include <string>

#include "base/buffer.h"
#include "objects/store.h"
#include "port/spawn.h"
#include "port/task.h"
#include "storage/timestamps/commit_page.h"
#include "tiers/remote_segment.h"
#include "tiers/segment_index.h"

namespace dlog::tierreader {

/// The store, and the core whose compute pool does the hashing.
///
/// Every error names the object. A truncated, changed or malformed object gives Fault::kInvalid.
struct Downloader {
    objects::Store* store = nullptr;
    port::Spawn* spawn = nullptr;

    port::Task<objects::Result<Buffer>> bytes_of(std::string name, tiers::ObjectRange range) const;
    port::Task<objects::Result<tiers::SegmentIndex>> index(tiers::RemoteSegment segment) const;
    /// Returns the whole batches of chunk `number`.
    port::Task<objects::Result<Buffer>> chunk(tiers::SegmentId id, const tiers::SegmentIndex* index,
                                              std::size_t number) const;
    port::Task<objects::Result<storage::CommitPage>> commit_page(tiers::SegmentId id,
                                                                 tiers::Section section) const;

    /// Checks every byte of both objects, one chunk at a time, and that neither has grown.
    port::Task<objects::Result<void>> verify(tiers::RemoteSegment segment) const;
    /// Fails unless the object has exactly this size. It downloads one byte.
    port::Task<objects::Result<void>> check_end(std::string name, std::uint64_t size_bytes) const;
};

}  // namespace dlog::tierreader
