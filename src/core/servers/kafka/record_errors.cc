#include "kafka/record_errors.h"

#include <utility>

#include "base/assert.h"

namespace dlog::kafka {

namespace {

/// Limits the error list to one entry per this many batch bytes, because a small compressed batch
/// may hold millions of invalid records. Above the limit no record is listed, and the client fails
/// the whole batch.
constexpr std::size_t kBytesForOneError = 16;

}  // namespace

RecordErrors::RecordErrors(std::size_t batch_bytes) : named_max_(batch_bytes / kBytesForOneError) {}

void RecordErrors::add(std::int32_t index, std::string reason) {
    if (count_++ == 0) first_reason_ = reason;
    if (count_ > named_max_) return errors_.clear();
    errors_.push_back({.batch_index = index, .batch_index_error_message = std::move(reason)});
}

void RecordErrors::reject(protocol::ErrorCode code,
                          protocol::ProduceResponse::PartitionProduceResponse& answer) {
    DLOG_ASSERT(count_ > 0);
    answer.base_offset = -1;
    answer.error_code = code;
    answer.error_message = count_ == 1
                               ? std::move(first_reason_)
                               : "The batch was rejected because of " + std::to_string(count_) +
                                     " of its records. " + first_reason_;
    answer.record_errors = std::move(errors_);
}

}  // namespace dlog::kafka
