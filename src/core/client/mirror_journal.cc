#include "client/mirror_journal.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/hybrid_time.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "protocol/record_variant.h"
#include "record/batch.h"
#include "record/reader.h"

namespace dlog::client {

namespace {

bool is_valid(const StagedAppend& staged) {
    return staged.partition >= 0 && staged.from >= 0 && staged.from <= staged.to;
}

bool is_valid(const RoundCommit& round) {
    const auto is_valid_topic = [](const TopicCut& topic) {
        const auto has_offsets = [](const PartitionCut& cut) {
            const auto is_in_cut = [&](std::int64_t at) { return at >= 0 && at < cut.end; };
            return cut.end >= 0 && std::ranges::all_of(cut.excluded_offsets, is_in_cut);
        };
        return is_hybrid_time(topic.time) && std::ranges::all_of(topic.partitions, has_offsets);
    };
    return std::ranges::all_of(round.topics, is_valid_topic);
}

bool is_valid(const UserInventory& inventory) {
    return std::ranges::none_of(inventory.items, [](const auto& item) { return item.id.empty(); });
}

}  // namespace

std::string source_cluster_of(std::string_view journal) {
    journal.remove_prefix(kMirrorJournalPrefix.size());
    return std::string(journal.substr(0, journal.rfind('.')));
}

bool is_journal_of(std::string_view topic, std::string_view source_cluster) {
    return topic.starts_with(kMirrorJournalPrefix) && source_cluster_of(topic) == source_cluster;
}

std::string served_cuts_topic(std::string_view source_cluster) {
    return std::string(kMirrorJournalPrefix).append("cuts.").append(source_cluster);
}

Buffer encode_entry(const JournalEntry& entry) {
    protocol::Writer writer;
    const auto written = protocol::write_record(writer, entry);
    DLOG_ASSERT(written.has_value());
    return writer.take();
}

Result<std::vector<JournalEntry>> decode_entries(ByteView batch) {
    const auto invalid = [] {
        return refused("a record is corrupt, or was written by a later version");
    };
    // Entries are views into the batch, so it must not be decompressed into the scratch buffer.
    const auto header = record::read_batch_header(batch);
    if (!header || header->is_compressed()) return invalid();
    record::ReaderScratch scratch;
    auto reader = record::BatchReader::open(batch, scratch);
    if (!reader) return invalid();
    std::vector<JournalEntry> entries;
    for (record::Record record;;) {
        const auto has_record = reader->next(record);
        if (has_record && !*has_record) return entries;
        if (!has_record || !record.value) return invalid();
        auto entry = protocol::read_record<JournalEntry>(*record.value);
        if (!entry || !std::visit([](const auto& one) { return is_valid(one); }, *entry)) {
            return invalid();
        }
        if (auto* const round = std::get_if<RoundCommit>(&*entry)) {
            std::ranges::sort(round->topics, {}, &TopicCut::target_id);
        }
        entries.push_back(*std::move(entry));
    }
}

Result<std::optional<RoundCommit>> decode_round(ByteView batch) {
    DLOG_TRY_ASSIGN(auto entries, decode_entries(batch));
    auto* const round = entries.size() == 1 ? std::get_if<RoundCommit>(&entries.front()) : nullptr;
    return round == nullptr ? std::nullopt : std::optional(std::move(*round));
}

std::optional<StagedAppend> remainder_of(StagedAppend staged, Offset end) {
    if (end.value < staged.from || end.value >= staged.to) return std::nullopt;
    staged.from = end.value;
    for (record::BatchSplitter splitter(staged.batches);;) {
        staged.batches = splitter.rest();
        // The target validates the batches, and rejects corrupt ones.
        const auto item = splitter.next();
        if (!item || !item->has_value() || (*item)->header.last_offset() >= end) return staged;
    }
}

const TopicCut* find_cut(const RoundCommit& round, TopicId target_id) {
    const auto found = std::ranges::lower_bound(round.topics, target_id, {}, &TopicCut::target_id);
    return found != round.topics.end() && found->target_id == target_id ? &*found : nullptr;
}

bool merge_cuts(RoundCommit& round, std::vector<TopicCut> more) {
    bool has_changed = false;
    for (TopicCut& topic : more) {
        const auto at =
            std::ranges::lower_bound(round.topics, topic.target_id, {}, &TopicCut::target_id);
        if (at == round.topics.end() || at->target_id != topic.target_id) {
            round.topics.insert(at, std::move(topic));
            has_changed = true;
        } else if (topic.time >= at->time) {
            at->time = topic.time;
            has_changed = has_changed || *at != topic;
            *at = std::move(topic);
        }
    }
    return has_changed;
}

}  // namespace dlog::client
