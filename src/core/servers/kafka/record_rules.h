/// A topic's key and timestamp requirements for produced records.
#pragma once

#include "base/bytes.h"
#include "base/time.h"
#include "codec/compression.h"
#include "metadata/topic_config.h"
#include "protocol/messages/produce.h"
#include "record/validate.h"

namespace dlog::kafka {

using ProduceResult = protocol::ProduceResponse::PartitionProduceResponse;

class RecordRules {
  public:
    RecordRules(const metadata::TopicConfig& config, Timestamp now);

    [[nodiscard]] bool are_kept_by(const record::CheckedBatch& batch) const;
    [[nodiscard]] bool allow(Timestamp timestamp) const;
    [[nodiscard]] bool need_keys() const { return needs_keys_; }
    /// Whether the values are encrypted with a separate key for each record key.
    [[nodiscard]] bool is_encrypted() const { return is_encrypted_; }

  private:
    bool needs_keys_;
    bool is_encrypted_;
    Timestamp oldest_{INT64_MIN};
    Timestamp newest_{INT64_MAX};
};

/// Rejects a validated batch that violates the rules, and lists the offending records (KIP-467), so
/// that clients can resend the others.
void reject_records(const RecordRules& rules, ByteView batch, const record::ProduceLimits& limits,
                    codec::Decompressor& decompressor, ProduceResult& answer);

}  // namespace dlog::kafka
