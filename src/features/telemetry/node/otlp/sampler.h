/// Tail sampling: spans wait in a topic of pending spans, and those of the selected traces are
/// copied to `dlog_traces`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <unordered_set>

#include "base/ids.h"
#include "client/cluster.h"
#include "client/consumer/fetcher.h"
#include "client/error.h"
#include "node/core.h"
#include "port/task.h"
#include "telemetry/node/otlp/counts.h"
#include "telemetry/node/otlp/store.h"
#include "telemetry/sampling.h"

namespace dlog::otlp {

/// Confined to one core. It runs on the leader of the pending spans topic, so it sees all spans of
/// a trace regardless of which node received them. It deletes spans once it has decided on them, so
/// that topic's log start offset is its only persistent state. After a crash between the copy and
/// the deletion, it recognizes the copied spans at the end of `dlog_traces`.
class Sampler {
  public:
    Sampler(node::Core& core, Store& store, Counts& counts, telemetry::SamplingConfig config)
        : core_(core), store_(store), counts_(counts), config_(config) {}

    /// Starts sampling if the pending spans topic exists, even if sampling is now disabled, because
    /// spans may remain. Call it while the node is serving; it runs until the core stops.
    void look();

  private:
    /// The sampler's state during one period of leadership.
    struct Term {
        client::Cluster& cluster;
        telemetry::Sampling sampling;
        Offset marked = kNoOffset;   ///< End offset of the pass that marks the traces to keep.
        Offset decided = kNoOffset;  ///< End offset of the pass that copies or drops their spans.
        /// Hashes of the spans that the previous leader may have copied without deleting them.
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
    /// Runs until this node loses leadership.
    [[nodiscard]] port::Task<client::Result<void>> follow(Term* term);
    [[nodiscard]] port::Task<client::Result<void>> find_copied(Term* term);
    /// Reads the range, and calls `step` for each fetched chunk.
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
