/// Traces the steps of a Produce request, on a node that has a Tracer.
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

/// Records when a batch is appended, stored and committed. It only observes, so tracing does not
/// change how a request is handled. Call it only on the core that owns the partition.
class AppendWatch final : private port::Notifier::Listener {
  public:
    /// The maximum number of batches that are traced per request.
    static constexpr std::size_t kWatchedMax = 4;

    explicit AppendWatch(AppendTrace& trace) : trace_(trace) {}

    void begin(const port::Clock& clock);
    /// Records the end of the first attempt: the batch was appended, was rejected, or is waiting.
    void tried(protocol::ErrorCode error);
    /// `partition` must stay valid until `end`.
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

/// Traces the request if the first record of `batch` has a sampled `traceparent` header, as written
/// by OpenTelemetry instrumentation. Compressed batches are not inspected.
void follow_first_record(const Request& request, ByteView batch);

/// Records the request's partitions and its first error. An untraced request gets a trace now if it
/// failed or was slow. `arrived` and `frame_bytes` describe its frame.
void note_outcome(const Request& request, const protocol::ProduceResponse& response,
                  Instant arrived, std::size_t frame_bytes);

}  // namespace dlog::kafka
