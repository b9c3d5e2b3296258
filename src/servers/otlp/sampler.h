/// Tail sampling: copies the pending spans that stay to `dlog_traces`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "base/ids.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/consumer/fetcher.h"
#include "node/core.h"
#include "otlp/counts.h"
#include "otlp/store.h"
#include "port/task.h"
#include "telemetry/sampling.h"

namespace dlog::otlp {

/// Belongs to one core. It works on the node that leads the topic of pending spans, so all spans of
/// a trace meet here, whichever nodes they were sent to. It deletes spans after it has decided on
/// them: the start of that log is its only lasting state. After a crash between the copy and the
/// deletion, it recognizes the copied spans at the end of `dlog_traces`.
class Sampler {
  public:
    Sampler(node::Core& core, Store& store, Counts& counts, telemetry::SamplingConfig config)
        : core_(core), store_(store), counts_(counts), config_(config) {}

    /// Begins to work if there is a topic of pending spans. It does so even if sampling is off now,
    /// since some may be left. Call it while the node serves; it ends when the core stops.
    void look();

  private:
    /// The sampler's state while this node leads.
    struct Term {
        client::Cluster& cluster;
        telemetry::Sampling sampling;
        Offset marked = kNoOffset;   ///< The first pass has read up to here.
        Offset decided = kNoOffset;  ///< The second pass has read up to here.
        /// Hashes of the spans that the previous term may have copied without deleting them.
        std::unordered_set<std::size_t> copied = {};
    };
    struct Range {
        std::string_view topic;
        std::int32_t partition = 0;
        Offset from;
        Offset end;
    };
    using Step = port::Task<client::Result<void>> (Sampler::*)(Term*, const client::Fetched*,
                                                               Offset end);

    [[nodiscard]] const node::TopicView* find_topic() const;
    [[nodiscard]] bool leads() const;
    port::Task<void> run(port::Gate::Hold hold);
    /// Returns when this node does not lead any longer.
    [[nodiscard]] port::Task<client::Result<void>> follow(Term* term);
    [[nodiscard]] port::Task<client::Result<void>> find_copied(Term* term);
    /// Reads the range, and calls `step` for each piece.
    [[nodiscard]] port::Task<client::Result<void>> pass(Term* term, Range range, Step step);
    [[nodiscard]] port::Task<client::Result<void>> note_copied(Term* term,
                                                               const client::Fetched* piece,
                                                               Offset end);
    [[nodiscard]] port::Task<client::Result<void>> mark(Term* term, const client::Fetched* piece,
                                                        Offset end);
    [[nodiscard]] port::Task<client::Result<void>> decide(Term* term, const client::Fetched* piece,
                                                          Offset end);

    node::Core& core_;
    Store& store_;
    Counts& counts_;
    const telemetry::SamplingConfig config_;
    bool is_running_ = false;
};

}  // namespace dlog::otlp
