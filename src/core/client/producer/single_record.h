/// Writes a single record with a temporary producer.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/producer/producer.h"
#include "port/task.h"

namespace dlog::client {

struct RecordLocation {
    std::int32_t partition = 0;
    Offset offset = kNoOffset;
};

/// Returns when the record is acknowledged. The record's memory must stay valid until then.
/// After an error, `is_unknown` is set to whether the record may have been written.
[[nodiscard]] port::Task<Result<RecordLocation>> write_single(Cluster& cluster,
                                                              ProducerConfig config,
                                                              ProducerRecord record,
                                                              bool* is_unknown = nullptr);

}  // namespace dlog::client
