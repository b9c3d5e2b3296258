#include "telemetry/node/otlp/sampler.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "client/admin/delete_records.h"
#include "node/singleton_leader.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "record/reader.h"
#include "telemetry/rows.h"
#include "web/user_client.h"

namespace dlog::otlp {

namespace {

constexpr std::string_view kTopic = kPendingSpansTopicName;
constexpr Duration kLookInterval = milliseconds(500);
/// The maximum number of spans copied between two deletions.
constexpr std::int64_t kPieceSpansMax = 1 << 14;
/// How many of the latest spans in `dlog_traces` are checked for earlier copies. The factor allows
/// for spans that were written there directly.
constexpr std::int64_t kRecentSpans = 4 * kPieceSpansMax;

/// Calls `take` for each record that has a value and an offset below `end`.
template <class Take>
void for_each_value(const client::Fetched& piece, Offset end, Take take) {
    record::ReaderScratch scratch;
    for (const ByteView batch : piece.batches) {
        // The leader has validated each batch, and the fetcher has checked its CRC.
        auto reader = record::BatchReader::open(batch, scratch);
        for (record::Record span; reader && reader->next(span).value_or(false);) {
            if (span.value && span.offset >= piece.from && span.offset < end) take(span);
        }
    }
}

template <class Take>
void for_each_span(const client::Fetched& piece, Offset end, Take take) {
    for_each_value(piece, end, [&](const record::Record& span) {
        if (span.key && span.key->size() == telemetry::kTraceIdBytes) take(span);
    });
}

std::size_t span_hash(const record::Record& span) {
    return std::hash<std::string_view>()(as_text(*span.value));
}

bool keeps_its_trace(const record::Record& span) {
    return span.headers.count() > 0;
}

port::Task<client::Result<Offset>> find_offset(client::Cluster* cluster, Timestamp time,
                                               std::string_view topic = kTopic,
                                               std::int32_t partition = 0) {
    const std::vector<std::int32_t> partitions = {partition};
    DLOG_CO_TRY_ASSIGN(const auto offsets,
                       co_await client::list_offsets(*cluster, std::string(topic), partitions, time,
                                                     cluster->default_deadline()));
    co_return offsets.at(0).offset;
}

}  // namespace

const node::TopicView* Sampler::find_topic() const {
    return core_.stopping.is_raised() || core_.view == nullptr ? nullptr : core_.view->find(kTopic);
}

bool Sampler::leads() const {
    const node::TopicView* const topic = find_topic();
    return topic != nullptr && node::first_leader(core_, topic->topic->id) == core_.config.node_id;
}

void Sampler::look() {
    if (is_running_ || find_topic() == nullptr) return;
    is_running_ = true;
    core_.ports.spawn.spawn(run(core_.work.enter()));
}

port::Task<void> Sampler::run([[maybe_unused]] port::Gate::Hold hold) {
    while (co_await core_.stopping.pause_for(core_.ports.clock, kLookInterval) &&
           find_topic() != nullptr) {
        if (!leads()) continue;
        port::StopSignal never_gone;
        web::UserClient client(core_, Store::node_caller(), never_gone);
        Term term{client.cluster(), {config_, core_.ports.entropy.next()}};
        const client::Result<void> followed = co_await follow(&term);
        co_await client.close();
        if (followed || !leads()) continue;
        core_.ports.log.warn("tail sampling failed and is restarting",
                             {{"reason", followed.error().text()}});
    }
    is_running_ = false;
}

port::Task<client::Result<void>> Sampler::follow(Term* term) {
    port::Clock& clock = core_.ports.clock;
    DLOG_CO_TRY_ASSIGN(term->decided,
                       co_await find_offset(&term->cluster, client::kEarliestOffset));
    term->marked = term->decided;
    DLOG_CO_TRY(co_await find_copied(term));
    while (leads()) {
        const Instant seen = clock.now();
        DLOG_CO_TRY_ASSIGN(const Offset end,
                           co_await find_offset(&term->cluster, client::kLatestOffset));
        DLOG_CO_TRY(co_await pass(term, {kTopic, 0, std::exchange(term->marked, end), end},
                                  &Sampler::mark));
        if (const auto due = term->sampling.reach(end, seen)) {
            DLOG_CO_TRY(co_await pass(term, {kTopic, 0, std::exchange(term->decided, *due), *due},
                                      &Sampler::decide));
            term->sampling.forget(seen);
            term->copied = {};
        }
        (void)co_await core_.stopping.pause_for(clock, kLookInterval);
    }
    co_return {};
}

port::Task<client::Result<void>> Sampler::find_copied(Term* term) {
    client::Cluster* const cluster = &term->cluster;
    const std::string_view topic = telemetry::topic_of(telemetry::Table::kTraces);
    DLOG_CO_TRY_ASSIGN(const Offset pending, co_await find_offset(cluster, client::kLatestOffset));
    const node::TopicView* const traces = leads() ? core_.view->find(topic) : nullptr;
    if (pending == term->decided || traces == nullptr) co_return {};
    for (std::int32_t i = 0, count = traces->partition_count(); i < count; ++i) {
        DLOG_CO_TRY_ASSIGN(const Offset start,
                           co_await find_offset(cluster, client::kEarliestOffset, topic, i));
        DLOG_CO_TRY_ASSIGN(const Offset end,
                           co_await find_offset(cluster, client::kLatestOffset, topic, i));
        const Range recent{topic, i, std::max(start, end - kRecentSpans), end};
        DLOG_CO_TRY(co_await pass(term, recent, &Sampler::note_copied));
    }
    co_return {};
}

port::Task<client::Result<void>> Sampler::note_copied(Term* term, const client::Fetched* piece,
                                                      Offset end) {
    co_await core_.ports.spawn.offload([&] {
        for_each_value(*piece, end,
                       [&](const record::Record& span) { term->copied.insert(span_hash(span)); });
    });
    co_return {};
}

port::Task<client::Result<void>> Sampler::pass(Term* term, Range range, Step step) {
    auto [topic, partition, from, end] = range;
    if (from >= end) co_return {};
    client::Fetcher fetcher(term->cluster, {});
    fetcher.assign(std::string(topic), partition, from);
    client::Result<void> done;
    while (done && from < end && leads()) {
        auto pieces = co_await fetcher.poll(term->cluster.default_deadline());
        if (!pieces) done = unexpected(pieces.error());
        if (!pieces || pieces->empty()) continue;
        const client::Fetched& piece = pieces->front();
        if (piece.error) {
            done = unexpected(*piece.error);
        } else {
            from = std::min({piece.next_offset, end, from + kPieceSpansMax});
            if (from < piece.next_offset) fetcher.seek(piece.topic, partition, from);
            done = co_await (this->*step)(term, &piece, from);
        }
    }
    co_await fetcher.close();
    // Return an error, so that the caller does not mistake an interrupted pass for a complete one.
    if (done && from < end) co_return unexpected(client::Error());
    co_return done;
}

port::Task<client::Result<void>> Sampler::mark(Term* term, const client::Fetched* piece,
                                               Offset end) {
    const Instant now = core_.ports.clock.now();
    co_await core_.ports.spawn.offload([&] {
        for_each_span(*piece, end, [&](const record::Record& span) {
            if (keeps_its_trace(span)) term->sampling.mark(as_text(*span.key), now);
        });
    });
    co_return {};
}

port::Task<client::Result<void>> Sampler::decide(Term* term, const client::Fetched* piece,
                                                 Offset end) {
    std::vector<Buffer> batches;
    std::uint64_t kept = 0;
    std::uint64_t discarded = 0;
    co_await core_.ports.spawn.offload([&] {
        telemetry::Rows rows(telemetry::Table::kTraces);
        for_each_span(*piece, end, [&](const record::Record& span) {
            if (!term->copied.empty() && term->copied.contains(span_hash(span))) return;
            const bool stays = keeps_its_trace(span) || term->sampling.keeps(as_text(*span.key));
            ++(stays && rows.add(span.timestamp, as_text(*span.value)) ? kept : discarded);
        });
        batches = rows.finish();
    });
    DLOG_CO_TRY(
        co_await store_.write(Store::node_caller(), telemetry::Table::kTraces, std::move(batches)));
    counts_.spans_kept += kept;
    counts_.spans_discarded += discarded;
    co_return co_await client::delete_records(term->cluster, std::string(kTopic), 0, end,
                                              term->cluster.default_deadline());
}

}  // namespace dlog::otlp
