#include "tiers/node/settings.h"

#include <cstdint>

namespace dlog::tiers {

// NOLINTNEXTLINE(readability-function-size): a table without logic.
std::vector<server::ConfigKey> feature_settings() {
    using server::KeyType;
    return {
        {.name = "tier.url",
         .type = KeyType::kText,
         .default_value = "",
         .value_name = "URL",
         .documentation = "The object store for topics with `remote.storage.enable=true`: a "
                          "`file://`, `s3://`, `gs://` or `az://` URL. Must name the same store on "
                          "all nodes."},
        {.name = "tier.cache.bytes",
         .type = KeyType::kBytes,
         .default_value = "268435456",
         .value_name = "BYTES",
         .documentation = "Memory for records read from the object store, for all cores together.",
         .minimum = 1 << 20},
        {.name = "tier.segment.bytes",
         .type = KeyType::kBytes,
         .default_value = "67108864",
         .value_name = "BYTES",
         .documentation = "A remote segment is uploaded once a partition has this many new bytes.",
         .minimum = 1024,
         .maximum = 1 << 30},
        {.name = "tier.segment.ms",
         .type = KeyType::kInteger,
         .default_value = "600000",
         .value_name = "MS",
         .documentation = "A smaller remote segment is uploaded once its first record is this old.",
         .maximum = server::kPeriodMsMax},
        {.name = "tier.upload.bytes.per.second",
         .type = KeyType::kBytes,
         .default_value = "0",
         .value_name = "BYTES",
         .documentation = "The node's upload bandwidth limit. 0 means no limit."},
        {.name = "tier.delete.delay.ms",
         .type = KeyType::kInteger,
         .default_value = "60000",
         .value_name = "MS",
         .documentation = "How long an expired or replaced remote segment stays in the object "
                          "store, so that ongoing reads can finish.",
         .maximum = server::kPeriodMsMax},
        {.name = "tier.orphan.age.ms",
         .type = KeyType::kInteger,
         .default_value = "86400000",
         .value_name = "MS",
         .documentation = "How long the objects of a failed upload stay in the object store.",
         .minimum = 1,
         .maximum = server::kPeriodMsMax},
        {.name = "tier.verify.replicas",
         .type = KeyType::kChoice,
         .default_value = "all",
         .value_name = "WHICH",
         .documentation = "The replicas that download and check records before dropping them. "
                          "With `leader`, this node's followers check only the index and the size.",
         .choices = "all|leader"},
        {.name = "tier.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "1000",
         .value_name = "MS",
         .documentation = "How often tiered partitions are checked for uploads and retention.",
         .minimum = 1,
         .maximum = 3'600'000},
        {.name = "iceberg.commit.interval.ms",
         .type = KeyType::kInteger,
         .default_value = "60000",
         .value_name = "MS",
         .documentation = "How often new records are added to the Iceberg table of a tiered topic.",
         .minimum = 1,
         .maximum = 86'400'000},
        {.name = "iceberg.snapshot.retention.ms",
         .type = KeyType::kInteger,
         .default_value = "3600000",
         .value_name = "MS",
         .documentation = "How long a snapshot of such a table stays readable after the next one.",
         .minimum = 0,
         .maximum = server::kPeriodMsMax},
    };
}

}  // namespace dlog::tiers
