/// The settings of transactions. Comments give Kafka's names.
#pragma once

#include "base/time.h"

namespace dlog::coordination::transaction {

struct Settings {
    Duration timeout_max = seconds(900);  ///< transaction.max.timeout.ms
    /// transaction.abort.timed.out.transaction.cleanup.interval.ms
    Duration timeout_check_interval = seconds(10);
    Duration id_expiration = seconds(604'800);  ///< transactional.id.expiration.ms
    /// transaction.remove.expired.transaction.cleanup.interval.ms
    Duration expiration_check_interval = seconds(3600);
};

}  // namespace dlog::coordination::transaction
