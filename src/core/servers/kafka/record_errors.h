/// Collects the invalid records of a batch, each with its reason (KIP-467), so that clients can
/// resend the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "protocol/error_code.h"
#include "protocol/messages/produce.h"

namespace dlog::kafka {

class RecordErrors {
  public:
    explicit RecordErrors(std::size_t batch_bytes);

    /// Records must be added in batch order.
    void add(std::int32_t index, std::string reason);
    [[nodiscard]] bool is_empty() const { return count_ == 0; }
    /// Sets `code`, the first reason and the invalid records in the response. Must not be empty.
    void reject(protocol::ErrorCode code,
                protocol::ProduceResponse::PartitionProduceResponse& answer);

  private:
    std::size_t named_max_;
    std::size_t count_ = 0;
    std::string first_reason_;
    decltype(protocol::ProduceResponse::PartitionProduceResponse::record_errors) errors_;
};

}  // namespace dlog::kafka
