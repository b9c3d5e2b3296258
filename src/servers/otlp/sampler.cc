#include "otlp/sampler.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "client/admin.h"
#include "client/delete_records.h"
#include "metadata/topic_name.h"
#include "node/first_leader.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "record/reader.h"
#include "telemetry/rows.h"
#include "web/user_client.h"

namespace dlog::otlp {

namespace {

constexpr std::string_view kTopic = metadata::kPendingSpansTopicName;
constexpr Duration kLookInterval = milliseconds(500);

/// Calls `take` for each span of the piece that lies below `end`.
template <class Take>
void for_each_span(const client::Fetched& piece, Offset end, Take take) {
    record::ReaderScratch scratch;
    for (const ByteView batch : piece.batches) {
        // The leader has validated each batch, and the fetcher has checked its CRC.
        auto reader = record::BatchReader::open(batch, scratch);
        for (record::Record span; reader && reader->next(span).value_or(false);) {
            const bool is_span =
                span.value && span.key && span.key->size() == telemetry::kTraceIdBytes;
            if (is_span && span.offset >= piece.from && span.offset < end) take(span);
        }
    }
}

bool keeps_its_trace(const record::Record& span) {
    return span.headers.count() > 0;
}

port::Task<client::Result<Offset>> find_offset(client::Cluster* cluster, Timestamp time) {
    const std::vector<std::int32_t> partitions = {0};
    DLOG_CO_TRY_ASSIGN(const auto offsets,
                       co_await client::list_offsets(*cluster, std::string(kTopic), partitions,
                                                     time, cluster->default_deadline()));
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
        core_.ports.log.warn("tail sampling has failed, and begins again",
                             {{"reason", followed.error().text()}});
    }
    is_running_ = false;
}

port::Task<client::Result<void>> Sampler::follow(Term* term) {
    port::Clock& clock = core_.ports.clock;
    DLOG_CO_TRY_ASSIGN(term->decided,
                       co_await find_offset(&term->cluster, client::kEarliestOffset));
    term->marked = term->decided;
    while (leads()) {
        const Instant seen = clock.now();
        DLOG_CO_TRY_ASSIGN(const Offset end,
                           co_await find_offset(&term->cluster, client::kLatestOffset));
        DLOG_CO_TRY(co_await pass(term, std::exchange(term->marked, end), end, &Sampler::mark));
        if (const auto due = term->sampling.reach(end, seen)) {
            DLOG_CO_TRY(
                co_await pass(term, std::exchange(term->decided, *due), *due, &Sampler::decide));
            term->sampling.forget(seen);
        }
        (void)co_await core_.stopping.pause_for(clock, kLookInterval);
    }
    co_return {};
}

port::Task<client::Result<void>> Sampler::pass(Term* term, Offset from, Offset end, Step step) {
    if (from >= end) co_return {};
    client::Fetcher fetcher(term->cluster, {});
    fetcher.assign(std::string(kTopic), 0, from);
    client::Result<void> done;
    while (done && from < end && leads()) {
        auto pieces = co_await fetcher.poll(term->cluster.default_deadline());
        if (!pieces) done = unexpected(std::move(pieces).error());
        if (!pieces || pieces->empty()) continue;
        const client::Fetched& piece = pieces->front();
        if (piece.error) {
            done = unexpected(*piece.error);
        } else {
            from = std::min(piece.next_offset, end);
            done = co_await (this->*step)(term, &piece, from);
        }
    }
    co_await fetcher.close();
    // The caller must not take a pass that broke off for a whole one.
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
