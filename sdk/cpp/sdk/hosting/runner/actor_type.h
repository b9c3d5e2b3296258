/// Creates and checks the topics of an actor type. An error kRefused means that they do not fit.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::hosting {

/// The names and SQL types of an actor's fields.
using Columns = std::vector<std::pair<std::string, std::string>>;

/// This value of mailbox_id fails a shard until an operator clears it.
inline constexpr char kUntrusted[] = "untrusted";

struct TopicIdentity {
    std::int32_t partitions = 0;
    std::string id;  ///< "CLUSTER_ID/TOPIC_ID"
    bool is_writable = false;
};

/// Sends one request, without the cluster's cache.
[[nodiscard]] port::Task<client::Result<TopicIdentity>> identify_topic(client::Cluster& cluster,
                                                                       std::string topic);
/// Returns the mailbox's partitions, and the value of mailbox_id.
[[nodiscard]] port::Task<client::Result<TopicIdentity>> identify_type(client::Cluster& cluster,
                                                                      std::string type);
/// An address may be forged, and must not make a host write to a topic that is no mailbox.
[[nodiscard]] port::Task<client::Result<bool>> is_mailbox(client::Cluster& cluster,
                                                          std::string topic);

/// Runs idempotent DDL, which conflicts with that of other hosts and with their open transactions.
[[nodiscard]] port::Task<client::Result<void>> run_ddl(client::Cluster* cluster,
                                                       std::string statement);
/// Creates the missing topics, and returns the number of shards. With 0 `partitions`, that is the
/// existing number, or 8.
[[nodiscard]] port::Task<client::Result<std::int32_t>> create_type(client::Cluster& cluster,
                                                                   std::string type,
                                                                   std::int32_t partitions);
/// Checks the settings of the type's topics.
[[nodiscard]] port::Task<client::Result<void>> check_settings(client::Cluster& cluster,
                                                              std::string type);
/// Checks the types of the columns, and returns the fields that have none.
[[nodiscard]] port::Task<client::Result<Columns>> check_columns(client::Cluster& cluster,
                                                                std::string type, Columns columns);
[[nodiscard]] port::Task<client::Result<void>> add_columns(client::Cluster& cluster,
                                                           std::string type, Columns columns);

}  // namespace dlog::hosting
