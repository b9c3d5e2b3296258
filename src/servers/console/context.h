/// What the routes of the console share.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "access/principal.h"
#include "base/time.h"
#include "client/cluster.h"
#include "console/event_stream.h"
#include "console/record_search.h"
#include "console/viewers.h"
#include "console/snapshot_poller.h"
#include "http/response.h"
#include "http/server.h"
#include "monitor/report.h"
#include "node/core.h"
#include "port/task.h"

namespace dlog::console {

/// Belongs to core 0.
struct Context {
    explicit Context(node::Core& home) : core(home), watcher(home), viewers(home) {}

    node::Core& core;
    Watcher watcher;
    Viewers viewers;
    OpenStreams streams;
    ReadTurns turns;
};

/// A request while it is answered. All that it refers to lives as long.
struct Question {
    Context& context;
    const http::Request& request;
    const access::Caller& caller;
    /// The user's Kafka client.
    client::Cluster& cluster;
    /// The path behind that of the route: the name of a topic or a group, and what follows it.
    std::string rest;
    /// The time that `at=` asks about.
    std::optional<Timestamp> at;
    Instant deadline;

    [[nodiscard]] node::Core& core() const { return context.core; }
};

/// The error is a refusal.
template <class T>
using Answered = std::expected<T, http::Response>;

/// Returns the parameter's whole number, from 1 to `most`, or `otherwise` if it is not given.
[[nodiscard]] Answered<std::int64_t> number_asked(const Question& question, std::string_view name,
                                                  std::int64_t otherwise, std::int64_t most);

/// Returns the looks for a report of the time that the question is about, or 410.
[[nodiscard]] port::Task<Answered<monitor::Looks>> looks_asked(const Question* question);

}  // namespace dlog::console
