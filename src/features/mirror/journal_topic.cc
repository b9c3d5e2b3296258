#include "mirror/journal_topic.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/system_topics.h"
#include "client/admin/admin.h"
#include "client/copies.h"
#include "port/clock.h"
#include "record/builder.h"
#include "transfer/results.h"
#include "transfer/topics.h"

namespace dlog::mirror {

using protocol::ErrorCode;

namespace {

constexpr std::int64_t kJournalSegmentBytes = 64 << 20;
constexpr std::int16_t kReplicatedFactorMin = 3;

}  // namespace

Error changed_by_other() {
    return client::broker_error(ErrorCode::kOffsetNotAvailable,
                                "another process has written to it");
}

JournalTopic::JournalTopic(Reader& reader, Writer& writer, std::string name,
                           std::string_view source_cluster)
    : reader_(reader),
      writer_(writer),
      mirror_source_(std::string("journal:").append(source_cluster)),
      place_{.topic = std::move(name), .id = {}} {}

Error JournalTopic::error_of(Error cause) const {
    const bool is_inventory = name().starts_with(kMirrorInventoryPrefix);
    cause.detail += (is_inventory ? " (the inventory " : " (the journal ") + name() + ")";
    const bool is_denied = cause.code == ErrorCode::kTopicAuthorizationFailed;
    if (is_denied && is_inventory) {
        cause.detail += "; --users needs the alter privilege on the cluster";
    } else if (is_denied) {
        cause.detail += "; grant access with `dlog acl add --allow USER --operation all --topic '" +
                        std::string(kMirrorJournalPrefix) + "*'`, or use --no-snapshots";
    } else if (cause.code == ErrorCode::kPolicyViolation) {
        cause.detail += "; if no mirror has created that topic, delete it";
    }
    return cause;
}

port::Task<Result<void>> JournalTopic::create(std::int16_t replication_factor,
                                              Duration segment_age) {
    client::Cluster& target = reader_.cluster();
    std::vector<client::NewTopic> topics(1);
    topics.front() = {name(), 1, replication_factor, {}};
    topics.front().configs = {{std::string(client::kMirrorSourceSetting), mirror_source_},
                              {"cleanup.policy", "delete"},
                              {"retention.bytes", "-1"},
                              {"retention.ms", "-1"},
                              {"segment.bytes", std::to_string(kJournalSegmentBytes)},
                              {"segment.ms", std::to_string(segment_age.ms())},
                              {"write.caching", "false"}};
    DLOG_CO_TRY_ASSIGN(const auto outcomes,
                       co_await client::create_topics(target, topics, target.default_deadline()));
    for (const client::TopicOutcome& one : outcomes) {
        if (one.result || one.result.error().code == ErrorCode::kTopicAlreadyExists) continue;
        co_return unexpected(error_of(one.result.error()));
    }
    co_return Result<void>();
}

port::Task<Result<void>> JournalTopic::create_replicated(std::int16_t replication_factor,
                                                         Duration segment_age) {
    for (std::int16_t factor = std::max(replication_factor, kReplicatedFactorMin);; --factor) {
        const Result<void> created = co_await create(factor, segment_age);
        const bool lacks_nodes =
            !created && created.error().code == ErrorCode::kInvalidReplicationFactor;
        if (!lacks_nodes || factor == 1) co_return created;
    }
}

port::Task<Result<bool>> JournalTopic::is_listed() {
    client::Cluster& target = reader_.cluster();
    DLOG_CO_TRY_ASSIGN(const auto all, co_await target.all_topics(target.default_deadline()));
    co_return std::ranges::any_of(all, [this](const auto& one) { return one->name == name(); });
}

port::Task<Result<void>> JournalTopic::locate() {
    client::Cluster& target = reader_.cluster();
    is_contended_ = false;
    target.forget_topic(name());
    const auto info = co_await target.shape_of(name(), target.default_deadline());
    if (!info) co_return unexpected(error_of(info.error()));
    place_.id = (*info)->id;
    co_return co_await append({});
}

port::Task<Result<Page>> JournalTopic::read(Offset from, ReadKind kind) {
    auto page = co_await reader_.read(place_, from, kind);
    if (page ? page->batches.empty() : page.error().code == ErrorCode::kOffsetOutOfRange) {
        page = unexpected(changed_by_other());
    }
    if (!page) co_return unexpected(error_of(page.error()));
    co_return page;
}

port::Task<Result<std::optional<client::RoundCommit>>> JournalTopic::read_round(Offset offset) {
    DLOG_CO_TRY_ASSIGN(const Page page, co_await read(offset, ReadKind::kProbe));
    auto round = client::decode_round(page.batches.front().bytes);
    if (!round) co_return unexpected(error_of(round.error()));
    co_return round;
}

port::Task<Result<void>> JournalTopic::write(std::vector<Buffer> entries, Offset start) {
    record::BatchSpec spec;
    spec.base_offset = range_.end;
    record::BatchBuilder builder(spec);
    const Timestamp now = reader_.cluster().ports().clock.wall_now();
    for (const Buffer& entry : entries) builder.append(now, std::nullopt, entry.view());
    client::CopyAppend wanted{
        .from = range_.end, .to = range_.end + std::ssize(entries), .start = start};
    auto batch = builder.build();
    if (!batch) co_return transfer::refused("a batch is too large for the journal " + name());
    wanted.batches = *std::move(batch);
    entries.clear();
    co_return co_await append(std::move(wanted));
}

port::Task<Result<void>> JournalTopic::delete_before(Offset start) {
    return append({.from = range_.end, .to = range_.end, .start = start});
}

/// Never retries, because a repeated append cannot tell its own records from another process's.
port::Task<Result<void>> JournalTopic::append(client::CopyAppend append) {
    const bool is_query = append.from == kNoOffset;
    append.source = mirror_source_;
    const auto range = co_await writer_.append(place_, std::move(append));
    if (!range) co_return unexpected(error_of(range.error()));
    if (!is_query && !range->is_appended) {
        is_contended_ = true;
        co_return unexpected(error_of(changed_by_other()));
    }
    range_ = {.start = range->start, .end = range->end};
    co_return Result<void>();
}

}  // namespace dlog::mirror
