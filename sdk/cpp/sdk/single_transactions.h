/// Transactions of one record each, for `Client::produce_transactional`.
#pragma once

#include <mutex>

#include "dlog/producer.h"
#include "sdk/core.h"
#include "sdk/producer_core.h"
#include "sdk/shared.h"

namespace dlog::sdk {

/// Owned by the Client, which outlives every call. Thread-safe; calls are serialized. The first
/// write creates the producer, with a random transactional id.
class SingleTransactions final : public Shared {
  public:
    explicit SingleTransactions(Core* core) : core_(core) {}
    Result<void> write(const ProducerRecord& record);

  private:
    Result<void> open();

    Core* const core_;
    std::mutex mutex_;
    Ref<ProducerCore> producer_;
};

}  // namespace dlog::sdk
