/// Measures the steps of a produce request, on a node that has a Tracer.
#pragma once

#include <cstddef>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "kafka/request.h"
#include "kafka/request_trace.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "port/sync.h"
#include "protocol/messages/produce.h"

namespace dlog::kafka {

/// Notes when a batch is appended, stored and committed. It only listens, so a request takes the
/// same way with it as without. All calls happen on the core that owns the partition.
class AppendWatch final : private port::Notifier::Listener {
  public:
    /// A trace has the first batches of a request, up to this many.
    static constexpr std::size_t kWatchedMost = 4;

    explicit AppendWatch(AppendTrace& trace) : trace_(trace) {}

    void begin(const port::Clock& clock);
    /// The first attempt is over: the batch is appended, is refused, or waits.
    void tried(protocol::ErrorCode error);
    /// `partition` lives until `end`.
    void appended(partition::Partition& partition, const partition::Admitted& admitted,
                  std::int64_t records);
    void end(protocol::ErrorCode error);

  private:
    void notified() override;

    AppendTrace& trace_;
    const port::Clock* clock_ = nullptr;
    partition::Partition* partition_ = nullptr;
    Offset next_offset_;
};

/// Follows the request if the first record of `batch` has a sampled `traceparent`, as the
/// instrumentations of OpenTelemetry write it. A compressed batch is not opened for that.
void follow_first_record(const Request& request, ByteView batch);

/// Notes the request's partitions and its first error. A request that was not measured gets a
/// trace now if it has failed or was slow. `arrived` and `frame_bytes` are those of its frame.
void note_outcome(const Request& request, const protocol::ProduceResponse& response,
                  Instant arrived, std::size_t frame_bytes);

}  // namespace dlog::kafka
