/// Writing one record by itself.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/producer/producer.h"
#include "port/task.h"

namespace dlog::client {

struct RecordPlace {
    std::int32_t partition = 0;
    Offset offset = kNoOffset;
};

/// Returns when the record is acknowledged. The memory that it views must live until then.
[[nodiscard]] port::Task<Result<RecordPlace>> write_single(Cluster& cluster, ProducerConfig config,
                                                           ProducerRecord record);

}  // namespace dlog::client
