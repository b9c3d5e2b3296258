/// The records from which the controller's state is replayed, and their encoding in the metadata
/// log. The structs are generated from schema/metadata_records.kafka.
#pragma once

#include <variant>

#include "base/buffer.h"
#include "base/bytes.h"
#include "metadata/messages/metadata_records.h"
#include "protocol/types.h"

namespace dlog::metadata {

using Record = std::variant<
    ClusterRecord, NodeRecord, TopicRecord, PartitionRecord, TopicConfigRecord, RemoveTopicRecord,
    ProducerIdsRecord, BrokerConfigRecord, ClientQuotaRecord, GroupConfigRecord, FeatureLevelRecord,
    SnapshotRecord, AclRecord, ScramCredentialRecord, RoleRecord, RoleMemberRecord, SecretRecord,
    DelegationTokenRecord, LogKeyRecord, AdoptedKeyRecord, CatalogEntryRecord, NextVersionRecord,
    PrepareRecord, FinishRecord, ExpireHistoryRecord, ClientMetricsRecord, TenantRecord>;

/// Encodes a record value for the log: the record's id and version as unsigned varints, then its
/// fields.
[[nodiscard]] protocol::Result<Buffer> encode_record(const Record& record);

/// Fails with kUnsupportedVersion for a record unknown to this version.
[[nodiscard]] protocol::Result<Record> decode_record(ByteView bytes);

}  // namespace dlog::metadata
