/// Records out of the batches that the log keeps them in.
#pragma once

#include <memory>

#include "base/bytes.h"
#include "contract/log.h"
#include "record/reader.h"

namespace dlog::remote {

/// Whole batches that follow one another, and what keeps their bytes where they are.
struct Batches {
    ByteView bytes;
    std::shared_ptr<const void> memory;
};

/// Takes batches off the front, and returns their records that are in the scan's range. It leaves
/// the rest once it has decompressed some megabytes. The error: damage that no checksum has found.
[[nodiscard]] contract::Result<contract::RecordsPtr> read_records(Batches& batches,
                                                              const contract::Scan& scan,
                                                              record::ReaderScratch& scratch);

}  // namespace dlog::remote
