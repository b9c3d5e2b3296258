/// The parts of CoordinatorShard that do not depend on its state machine.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "coordination/decision.h"
#include "coordination/group/input.h"
#include "partition/partition.h"
#include "protocol/error_code.h"
#include "record/builder.h"
#include "record/end_marker.h"

namespace dlog::coordinators::detail {

using coordination::LogRecord;
using protocol::ErrorCode;

/// For replaying an unreadable log. Corruption is usually repaired within a second.
constexpr RetryPolicy kReloadRetry{milliseconds(500), seconds(10)};
/// The write timeout, like Kafka's offsets.commit.timeout.ms.
constexpr Duration kWritePatience = seconds(5);
/// The minimum timer delay, even if the coordinator's wake-up time has passed.
constexpr Duration kWakePause = milliseconds(1);
/// The target size of one write of coordinator records.
constexpr std::size_t kBatchBytesAim = 1 << 20;

/// Returns an upper bound on the size of a record in a batch.
inline std::size_t bytes_of(const LogRecord& record) {
    constexpr std::size_t kFieldBytes = 40;
    return record.key.size() + record.value.size() + kFieldBytes;
}

/// Returns true if the leader has committed all earlier records and accepts appends.
inline bool is_settled(const partition::Partition& log) {
    const partition::Leadership& leadership = log.leadership();
    return leadership.knows_committed && leadership.accepts_appends &&
           log.high_watermark() >= log.log_end_offset();
}

/// Maps a write error to a coordinator error code, as Kafka does.
inline ErrorCode coordinator_error_of(partition::Error error) {
    switch (error) {
        case partition::Error::kBatchTooLarge:
            return ErrorCode::kUnknownServerError;
        case partition::Error::kClosed:
        case partition::Error::kNotLeader:
            return ErrorCode::kNotCoordinator;
        default:
            return ErrorCode::kCoordinatorNotAvailable;
    }
}

using ErrorMapping = ErrorCode (*)(partition::Error);

template <class Machine>
constexpr ErrorMapping error_mapping_of() {
    if constexpr (requires { &Machine::error_of; }) return &Machine::error_of;
    return coordinator_error_of;
}

/// Packs the coordinator's records into as few batches as possible, and appends them.
class BatchWriter {
  public:
    BatchWriter(partition::Partition& log, Timestamp now,
                ErrorMapping error_of = coordinator_error_of)
        : log_(log),
          error_of_(error_of),
          now_(now),
          bytes_max_(std::min(static_cast<std::size_t>(log.config().segment_bytes),
                              record::kBatchBytesMax)),
          builder_(record::BatchSpec{}) {}

    /// The records of one call share a batch if they fit. Transactional records get their own
    /// batch.
    [[nodiscard]] ErrorCode add(const std::vector<LogRecord>& records,
                                const std::optional<coordination::Producer>& producer) {
        if (producer) {
            if (const ErrorCode code = flush(); code != ErrorCode::kNone) return code;
            builder_ = record::BatchBuilder({.producer_id = producer->id,
                                             .producer_epoch = producer->epoch,
                                             .is_transactional = true});
        }
        for (const LogRecord& one : records) {
            if (builder_.record_count() > 0 && builder_.size_bytes() + bytes_of(one) > bytes_max_) {
                if (const ErrorCode code = flush(); code != ErrorCode::kNone) return code;
            }
            std::optional<ByteView> value;
            if (!one.is_tombstone) value = one.value.view();
            builder_.append(now_, one.key.view(), value);
        }
        if (!producer) return ErrorCode::kNone;
        const ErrorCode code = flush();
        builder_ = record::BatchBuilder(record::BatchSpec{});
        return code;
    }
    [[nodiscard]] ErrorCode end(const coordination::TransactionEnd& end) {
        if (const ErrorCode code = flush(); code != ErrorCode::kNone) return code;
        return append(record::build_end_marker({.producer_id = end.producer.id,
                                                .producer_epoch = end.producer.epoch,
                                                .coordinator_epoch = end.coordinator_epoch,
                                                .is_commit = end.is_commit,
                                                .commit_time = end.commit_time},
                                               now_),
                      end.commit_time);
    }
    [[nodiscard]] ErrorCode flush() {
        if (builder_.record_count() == 0) return ErrorCode::kNone;
        auto batch = builder_.build();
        return batch ? append(*std::move(batch)) : ErrorCode::kUnknownServerError;
    }
    /// The last batch appended, or nullopt if nothing was written.
    [[nodiscard]] const std::optional<partition::Admitted>& last() const { return last_; }

  private:
    [[nodiscard]] ErrorCode append(Buffer batch, HybridTime above = {}) {
        auto admitted = log_.append(std::move(batch), now_, nullptr, above);
        if (!admitted) return error_of_(admitted.error());
        last_ = *std::move(admitted);
        return ErrorCode::kNone;
    }

    partition::Partition& log_;
    ErrorMapping error_of_;
    Timestamp now_;
    std::size_t bytes_max_;
    record::BatchBuilder builder_;
    std::optional<partition::Admitted> last_;
};

/// Calls the state machine's written() hook, if it has one, after the records of `effects` are
/// committed.
template <class Machine, class Effects>
void follow_up(Machine& machine, Effects effects) {
    if constexpr (requires { machine.written(std::move(effects)); }) {
        machine.written(std::move(effects));
    }
}

}  // namespace dlog::coordinators::detail
