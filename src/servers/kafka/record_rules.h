/// The rules of a topic for each record that a client writes.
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
    /// The values are encrypted by a key for each record key.
    [[nodiscard]] bool is_encrypted() const { return is_encrypted_; }

  private:
    bool needs_keys_;
    bool is_encrypted_;
    Timestamp oldest_{INT64_MIN};
    Timestamp newest_{INT64_MAX};
};

/// Refuses a checked batch that breaks the rules, and names the records that do (KIP-467): clients
/// can then send the others again.
void refuse_records(const RecordRules& rules, ByteView batch, const record::ProduceLimits& limits,
                    codec::Decompressor& decompressor, ProduceResult& answer);

}  // namespace dlog::kafka
