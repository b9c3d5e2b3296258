/// Receipts: Merkle inclusion proofs for records, which can be verified offline. Not included by
/// <dlog/client.h>. Requires DLog brokers and topics created with `verification=true`.
///
///     auto receipt = client.write_with_proof({.topic = "audit", .value = "transfer 1000"});
///     if (!receipt) return fail(receipt.error().text.c_str());
///     auto proven = dlog::verify(receipt->text, key);  // anywhere, at any time
///     if (!proven) return fail(proven.error().text.c_str());
///     auto whole = client.verify_log("audit");  // reads and checks every record
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "dlog/client.h"
#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

/// An inclusion proof for one record, together with the record's location.
struct Receipt {
    std::string text;  ///< The proof to store: a few hundred bytes plus the record.
    std::string topic;
    std::int32_t partition = 0;
    std::int64_t offset = 0;
};

/// The record that a receipt proves, and the log that contains it.
struct ProvenRecord {
    std::string log;  ///< The log's name in its signed checkpoints.
    std::string key_of_log;
    std::int64_t offset = 0;
    TimePoint time = {};       ///< The record's timestamp.
    TimePoint signed_at = {};  ///< The record was in the log by this time.
    std::string key;
    std::string value;
};

/// The result of `Client::verify_log`.
struct VerifiedLog {
    std::string log;  ///< The log's name in its signed checkpoints.
    std::string key_of_log;
    std::int64_t size = 0;     ///< The size of the whole log, in records.
    TimePoint signed_at = {};  ///< When that size was signed.
    std::int64_t records = 0;  ///< The number of records read. All of them match their hashes.
    /// The number of offsets with a hash but no record, after retention, compaction or a deletion.
    /// If nothing was deleted and this is not 0, a broker has withheld records.
    std::int64_t missing = 0;
};

/// Returns the BLAKE3 hash of the bytes, as `Client::notarize` takes it. Thread-safe.
[[nodiscard]] std::array<std::uint8_t, 32> blake3(Bytes bytes);

/// Verifies a receipt offline. Thread-safe. `key` is the log's public key, or the key list that a
/// node publishes under `keys`. If `key` is empty, the key in the receipt is used, which does not
/// authenticate the signer: check `key_of_log` yourself. Fails with kCorrupt if the receipt is
/// invalid, and with kBadRequest if `key` cannot be parsed.
[[nodiscard]] Result<ProvenRecord> verify(std::string_view receipt, std::string_view key = {});

}  // namespace dlog
