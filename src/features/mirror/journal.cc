#include "mirror/journal.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"
#include "base/key_partition.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "client/copies.h"
#include "client/mirror_origin.h"
#include "mirror/clusters.h"
#include "mirror/status.h"
#include "mirror/topic_pairs.h"
#include "port/spawn.h"
#include "transfer/catalog.h"
#include "transfer/results.h"
#include "transfer/topics.h"

namespace dlog::mirror {

using protocol::ErrorCode;

namespace {

constexpr std::size_t kJournalBatchBytes = 4 << 20;
/// Only whole segments are deleted, so this bounds the applied records that stay on disk, also
/// after their table has deleted them.
constexpr Duration kJournalSegmentAge = seconds(60);

}  // namespace

std::string journal_name(std::string_view source_cluster, std::string_view patterns) {
    return std::string(kMirrorJournalPrefix).append(source_cluster) + '.' +
           hex(murmur2(as_bytes(patterns)), 8);
}

port::Task<Result<std::vector<std::string>>> list_journals(client::Cluster& target,
                                                           std::string source_cluster) {
    DLOG_CO_TRY_ASSIGN(const auto all, co_await target.all_topics(target.default_deadline()));
    std::vector<std::string> names;
    for (const client::TopicInfoPtr& topic : all) {
        if (client::is_journal_of(topic->name, source_cluster)) names.push_back(topic->name);
    }
    co_return names;
}

port::Task<Result<client::RoundCommit>> read_committed_cuts(Reader& target, Writer& writer,
                                                            std::string source_cluster) {
    DLOG_CO_TRY_ASSIGN(const auto names, co_await list_journals(target.cluster(), source_cluster));
    client::RoundCommit all;
    for (const std::string& name : names) {
        Journal journal(target, writer, name);
        DLOG_CO_TRY(co_await journal.load());
        client::merge_cuts(all, journal.last_round().topics);
    }
    co_return all;
}

Journal::Journal(Reader& reader, Writer& writer, std::string name)
    : reader_(reader),
      writer_(writer),
      source_cluster_(client::source_cluster_of(name)),
      topic_(reader, writer, std::move(name), source_cluster_),
      served_(reader, writer, source_cluster_) {}

port::Task<Result<void>> Journal::create(std::int16_t replication_factor) {
    return topic_.create(replication_factor, kJournalSegmentAge);
}

port::Task<Result<Range>> Journal::load() {
    is_open_ = false;
    DLOG_CO_TRY(co_await topic_.locate());
    const Range range = topic_.range();
    last_round_ = {};
    ends_with_round_ = false;
    if (range.start < range.end) {
        DLOG_CO_TRY_ASSIGN(auto round, co_await topic_.read_round(range.end - 1));
        ends_with_round_ = round.has_value();
        if (!round) {
            DLOG_CO_TRY_ASSIGN(round, co_await topic_.read_round(range.start));
        }
        if (round) last_round_ = *std::move(round);
    }
    DLOG_CO_TRY(co_await drop_former_mirror_topics());
    co_return range;
}

/// A topic that is being promoted stays, because it needs the committed round most of all.
port::Task<Result<void>> Journal::drop_former_mirror_topics() {
    sources_.clear();
    former_ids_.clear();
    lost_tables_.clear();
    if (last_round_.topics.empty() && last_round_.changes.empty()) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const SiteTopics site, co_await list_target(reader_.cluster(), Selection()));
    std::map<TopicId, TopicId> source_ids;
    for (const client::TopicCut& one : last_round_.topics)
        source_ids[one.target_id] = one.source_id;
    for (const client::DefinitionChange& one : last_round_.changes)
        source_ids[one.target_id] = one.source_id;
    for (const auto& [id, name] : site.refused_names) {
        if (!source_ids.contains(id)) continue;
        Error error = site.refused.at(name);
        error.detail = "the settings of " + name;
        co_return unexpected(std::move(error));
    }
    std::set<TopicId> present;
    for (const auto* const sides : {&site.hidden, &site.topics}) {
        for (const auto& [name, side] : *sides) {
            present.insert(side.info->id);
            const auto source_id = source_ids.find(side.info->id);
            std::optional<client::MirrorOrigin> origin = side.origin();
            if (!origin || source_id == source_ids.end()) continue;
            origin->is_being_promoted = false;
            if (*origin != client::MirrorOrigin::of(source_cluster_, source_id->second)) continue;
            sources_[side.info->id] = side.mirror_source;
        }
    }
    for (const client::DefinitionChange& one : last_round_.changes) {
        if (one.definition.empty() || present.contains(one.target_id)) continue;
        const auto definition = transfer::parse_definition(one.definition);
        if (definition) lost_tables_.push_back(definition->name);
    }
    for (const auto& [id, source_id] : source_ids) {
        if (!sources_.contains(id)) former_ids_.push_back(id);
    }
    const auto is_former = [this](const auto& one) { return !sources_.contains(one.target_id); };
    std::erase_if(last_round_.topics, is_former);
    std::erase_if(last_round_.changes, is_former);
    co_return Result<void>();
}

port::Task<Result<void>> Journal::open(bool displaces) {
    DLOG_ASSERT(!is_flushing_);
    queue_.clear();
    flushed_count_ = queued_count_ = 0;
    flush_error_.reset();
    DLOG_CO_TRY(co_await load());
    if (ends_with_round_) DLOG_CO_TRY(co_await apply_round());
    DLOG_CO_TRY(co_await serve_round());
    if (!ends_with_round_ || displaces) {
        DLOG_CO_TRY(co_await topic_.write(std::vector(1, client::encode_entry(last_round_))));
    }
    co_return co_await trim();
}

port::Task<Result<void>> Journal::stage(Place place, client::CopyAppend append) {
    queue_.push_back(
        client::encode_entry(client::StagedAppend{.topic = std::move(place.topic),
                                                  .partition = place.partition,
                                                  .from = append.from.value,
                                                  .to = append.to.value,
                                                  .start = append.start.value,
                                                  .batches = append.batches.view(),
                                                  .compacted_end = append.compacted_end.value,
                                                  .target_id = place.id}));
    const std::uint64_t position = ++queued_count_;
    while (is_open_ && flushed_count_ < position) {
        if (is_flushing_) {
            co_await flushed_.wait();
        } else {
            co_await flush();
        }
    }
    if (is_open_) co_return Result<void>();
    co_return unexpected(flush_error_.value_or(
        client::broker_error(ErrorCode::kOffsetNotAvailable, "the round was abandoned")));
}

port::Task<void> Journal::flush() {
    is_flushing_ = true;
    // Yield, so that the other partitions of the same fetch can queue their appends.
    co_await port::yield(reader_.cluster().ports().spawn);
    std::vector<Buffer> entries;
    for (std::size_t size_bytes = 0; !queue_.empty(); queue_.pop_front()) {
        size_bytes += queue_.front().size();
        if (size_bytes > kJournalBatchBytes && !entries.empty()) break;
        entries.push_back(std::move(queue_.front()));
    }
    const std::size_t count = entries.size();
    if (const auto written = co_await topic_.write(std::move(entries)); written) {
        flushed_count_ += count;
    } else {
        flush_error_ = written.error();
        is_open_ = false;
    }
    is_flushing_ = false;
    flushed_.notify_all();
}

port::Task<Result<void>> Journal::commit(client::RoundCommit round) {
    DLOG_ASSERT(is_open_ && queue_.empty() && !is_flushing_);
    const auto note_source = [this](const auto& one) {
        sources_[one.target_id] = client::MirrorOrigin::of(source_cluster_, one.source_id).text();
    };
    std::ranges::for_each(round.topics, note_source);
    std::ranges::for_each(round.changes, note_source);
    if (auto valid = co_await apply_changes(&round, /*validate_only=*/true); !valid) {
        co_return unexpected(explain_ddl_error(std::move(valid).error()));
    }
    is_open_ = false;
    DLOG_CO_TRY(co_await topic_.write(std::vector(1, client::encode_entry(round))));
    last_round_ = std::move(round);
    DLOG_CO_TRY(co_await apply_round());
    DLOG_CO_TRY(co_await serve_round());
    co_return co_await trim();
}

port::Task<Result<void>> Journal::trim() {
    if (has_staged()) DLOG_CO_TRY(co_await topic_.delete_before(topic_.range().end - 1));
    ++generation_;
    is_open_ = true;
    co_return Result<void>();
}

/// The journal ends with `last_round_`.
port::Task<Result<void>> Journal::apply_round() {
    if (!last_round_.changes.empty()) {
        ServedChange unavailable{.cuts = last_round_.topics, .deletes_history = true};
        for (client::TopicCut& cut : unavailable.cuts) {
            cut.partitions.clear();
            unavailable.added.push_back(cut.target_id);
        }
        DLOG_CO_TRY(co_await served_.update(std::move(unavailable)));
    }
    for (Offset next = topic_.range().start; next < topic_.range().end - 1;) {
        DLOG_CO_TRY_ASSIGN(const Page page, co_await topic_.read(next, ReadKind::kBulk));
        DLOG_CO_TRY(co_await apply_page(&page));
        next = page.next;
    }
    auto applied = co_await apply_changes(&last_round_, /*validate_only=*/false);
    if (!applied) co_return unexpected(explain_ddl_error(std::move(applied).error()));
    co_return Result<void>();
}

/// The mirror topics have all of `last_round_`.
port::Task<Result<void>> Journal::serve_round() {
    ServedChange change{.cuts = last_round_.topics, .removed = std::exchange(former_ids_, {})};
    for (const client::DefinitionChange& one : last_round_.changes) {
        if (one.definition.empty()) change.removed.push_back(one.target_id);
    }
    DLOG_CO_TRY(co_await served_.update(std::move(change)));
    co_return Result<void>();
}

port::Task<Result<void>> Journal::apply_changes(const client::RoundCommit* round,
                                                bool validate_only) {
    std::vector<transfer::CopyChange> changes;
    for (const client::DefinitionChange& one : round->changes) {
        changes.push_back({.id = one.target_id, .source = sources_.at(one.target_id)});
        if (one.definition.empty()) continue;
        DLOG_CO_TRY_ASSIGN(changes.back().definition, transfer::parse_definition(one.definition));
    }
    client::Cluster& target = reader_.cluster();
    co_return co_await transfer::alter_copies(target, std::move(changes), validate_only,
                                              target.default_deadline());
}

port::Task<Result<void>> Journal::apply_page(const Page* page) {
    std::map<std::pair<TopicId, std::int32_t>, std::vector<client::StagedAppend>> by_partition;
    for (const auto& batch : page->batches) {
        auto entries = client::decode_entries(batch.bytes);
        if (!entries) co_return unexpected(topic_.error_of(entries.error()));
        for (client::JournalEntry& entry : *entries) {
            const auto* const staged = std::get_if<client::StagedAppend>(&entry);
            if (staged == nullptr || batch.header.base_offset >= topic_.range().end) continue;
            // A topic may have left the round after some of its appends were staged.
            const client::TopicCut* const topic = client::find_cut(last_round_, staged->target_id);
            const auto index = static_cast<std::size_t>(staged->partition);
            if (topic == nullptr) continue;
            if (index >= topic->partitions.size() || staged->to > topic->partitions[index].end) {
                continue;
            }
            by_partition[{staged->target_id, staged->partition}].push_back(*staged);
        }
    }
    Result<void> outcome;
    std::vector<port::Task<void>> tasks;
    for (auto& [partition, appends] : by_partition) {
        tasks.push_back(apply_appends(std::move(appends), &page->bytes, &outcome));
    }
    co_await run_together(reader_.cluster().ports().spawn, std::move(tasks),
                          by_partition.size() + 1);
    co_return outcome;
}

/// The appends are consecutive ones of one partition, and views into `frame`.
port::Task<void> Journal::apply_appends(std::vector<client::StagedAppend> appends,
                                        const Buffer* frame, Result<void>* outcome) {
    const client::TopicCut& topic = *client::find_cut(last_round_, appends.front().target_id);
    const Place place{topic.name, topic.target_id, appends.front().partition};
    for (const client::StagedAppend& whole : appends) {
        // An interrupted or concurrent process may have applied any prefix.
        for (std::optional<client::StagedAppend> rest = whole; rest;) {
            client::CopyAppend wanted{.source = sources_.at(topic.target_id),
                                      .from = Offset(rest->from),
                                      .to = Offset(rest->to),
                                      .start = Offset(rest->start),
                                      .compacted_end = Offset(rest->compacted_end)};
            if (!rest->batches.empty()) wanted.batches = frame->slice_of(rest->batches);
            auto range = co_await writer_.append(place, std::move(wanted));
            if (!range) {
                // An append of which only a part is done fails too, however often it is repeated.
                client::CopyAppend query{.source = sources_.at(topic.target_id)};
                auto found = co_await writer_.append(place, std::move(query));
                if (found && found->end.value != rest->from) range = std::move(found);
            }
            if (!range) *outcome = unexpected(range.error());
            if (!range) co_return;
            rest = client::remainder_of(*std::move(rest), range->end);
        }
    }
}

}  // namespace dlog::mirror
