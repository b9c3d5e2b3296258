/// Decodes records from the log's record batches.
#pragma once

#include <memory>

#include "base/bytes.h"
#include "contract/log.h"
#include "record/reader.h"

namespace dlog::remote {

/// Consecutive complete batches, and a reference that keeps their memory alive.
struct Batches {
    ByteView bytes;
    std::shared_ptr<const void> memory;
};

/// Consumes batches from the front and returns their records within the scan's range. Stops after
/// decompressing a few megabytes. Fails on corruption that the checksums did not detect.
[[nodiscard]] contract::Result<contract::RecordsPtr> read_records(Batches& batches,
                                                                  const contract::Scan& scan,
                                                                  record::ReaderScratch& scratch);

}  // namespace dlog::remote
