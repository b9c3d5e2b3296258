/// The state that the tables of one node share.
#pragma once

#include <deque>
#include <expected>
#include <memory>
#include <string>

#include "node/core.h"
#include "port/sync.h"
#include "supervisor/internal_client.h"

namespace dlog::publisher {

/// The error is a message for the operator.
template <class T>
using Result = std::expected<T, std::string>;

struct Settings {
    Duration commit_interval = seconds(60);       ///< iceberg.commit.interval.ms
    Duration snapshot_retention = seconds(3600);  ///< iceberg.snapshot.retention.ms
};

/// Belongs to the first core.
struct Context {
    node::Core& core;
    const Settings settings;
    /// `ask_here` must be set, because it reaches the column builder.
    const supervisor::InternalAccess access;
    std::unique_ptr<supervisor::InternalClient> client = {};  ///< Created on first use.
    /// The tables that need the column builder, which runs one export at a time. The first has it.
    std::deque<TopicId> exporters = {};
    /// Notified when `exporters` or the metadata changes, and at shutdown.
    port::Notifier changed = {};
    bool is_stopping = false;

    [[nodiscard]] Instant now() const { return core.ports.clock.now(); }
};

}  // namespace dlog::publisher
