/// Encoding of __transaction_state records in Kafka's format. The structs are generated from
/// schema/transaction_records.kafka.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "coordination/decision.h"
#include "coordination/transaction/transaction.h"

namespace dlog::coordination::transaction {

[[nodiscard]] LogRecord record_of(std::string_view transactional_id, const Transaction& state);
[[nodiscard]] LogRecord tombstone_of(std::string_view transactional_id);
/// Returns an upper bound on the size of a record with these partitions.
[[nodiscard]] std::size_t record_bytes(std::string_view transactional_id,
                                       const Partitions& partitions);

struct Decoded {
    std::string transactional_id;
    /// Empty for a tombstone.
    std::optional<Transaction> state;
};
/// Returns an error message if the record is unreadable, which includes unknown key types.
[[nodiscard]] std::expected<Decoded, std::string> decode_record(ByteView key,
                                                                std::optional<ByteView> value);

}  // namespace dlog::coordination::transaction
