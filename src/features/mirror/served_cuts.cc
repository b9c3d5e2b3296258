#include "mirror/served_cuts.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "transfer/topics.h"

namespace dlog::mirror {

namespace {

/// An hour of rounds, for long transactions and time travel.
constexpr std::int64_t kServedRoundsKept = 3600;
/// A deletion needs a sync, so only every so many rounds have one.
constexpr std::int64_t kServedRoundsPerDeletion = 100;
constexpr Duration kServedSegmentAge = seconds(86'400);
/// Mirrors with different journals share the topic.
constexpr int kServedAttemptsMax = 10;

std::pair<std::int64_t, bool> progress_of(const client::TopicCut& cut) {
    return {cut.time, !cut.partitions.empty()};
}

/// A journal is input from the target, so the two lists may disagree.
bool has_excluded_offsets(const client::PartitionCut& cut) {
    return cut.excluded_offsets.size() == cut.excluded_producers.size();
}

}  // namespace

bool apply_served_change(client::RoundCommit& served, const ServedChange& change) {
    const std::vector<client::TopicCut> before = served.topics;
    std::vector<client::TopicCut> later;
    for (const TopicId id : change.added) {
        if (client::find_cut(served, id) == nullptr) later.push_back({{}, {}, id, 0, {}});
    }
    client::merge_cuts(served, std::exchange(later, {}));
    for (client::TopicCut cut : change.cuts) {
        cut.name.clear();
        if (!std::ranges::all_of(cut.partitions, has_excluded_offsets)) cut.partitions.clear();
        const client::TopicCut* const known = client::find_cut(served, cut.target_id);
        if (known != nullptr && progress_of(cut) >= progress_of(*known)) {
            later.push_back(std::move(cut));
        }
    }
    client::merge_cuts(served, std::move(later));
    for (const TopicId id : change.removed) {
        std::erase_if(served.topics,
                      [id](const client::TopicCut& cut) { return cut.target_id == id; });
    }
    return served.topics != before;
}

ServedCuts::ServedCuts(Reader& reader, Writer& writer, std::string_view source_cluster)
    : topic_(reader, writer, client::served_cuts_topic(source_cluster), source_cluster) {}

port::Task<Result<void>> ServedCuts::create(std::int16_t replication_factor) {
    // No table can be read while the topic has no leader.
    return topic_.create_replicated(replication_factor, kServedSegmentAge);
}

port::Task<Result<std::optional<client::RoundCommit>>> ServedCuts::load() {
    const auto located = co_await topic_.locate();
    if (!located && located.error().code == protocol::ErrorCode::kUnknownTopicOrPartition) {
        // The node that has responded may only be late.
        const Result<bool> exists = co_await is_listed();
        if (exists && !*exists) co_return std::optional<client::RoundCommit>();
    }
    if (!located) co_return unexpected(located.error());
    const Range range = topic_.range();
    if (range.start == range.end) co_return std::optional(client::RoundCommit());
    DLOG_CO_TRY_ASSIGN(auto round, co_await topic_.read_round(range.end - 1));
    co_return std::optional(std::move(round).value_or(client::RoundCommit()));
}

port::Task<Result<bool>> ServedCuts::update(ServedChange change) {
    for (int attempt = 1;; ++attempt) {
        const Result<bool> updated = co_await try_update(&change);
        if (updated || !topic_.is_contended() || attempt == kServedAttemptsMax) co_return updated;
    }
}

port::Task<Result<bool>> ServedCuts::try_update(const ServedChange* change) {
    DLOG_CO_TRY_ASSIGN(std::optional<client::RoundCommit> served, co_await load());
    if (!served) co_return false;
    const Range range = topic_.range();
    if (apply_served_change(*served, *change)) {
        const bool is_long =
            range.end.since(range.start) >= kServedRoundsKept + kServedRoundsPerDeletion;
        const Offset start = change->deletes_history ? range.end
                             : is_long               ? range.end - kServedRoundsKept
                                                     : kNoOffset;
        DLOG_CO_TRY(co_await topic_.write(std::vector(1, client::encode_entry(*served)), start));
        co_return true;
    }
    // An interrupted attempt may have appended its record, and not deleted the earlier ones.
    const auto is_current = [&](const client::TopicCut& cut) {
        const client::TopicCut* const known = client::find_cut(*served, cut.target_id);
        return known != nullptr && progress_of(cut) == progress_of(*known);
    };
    if (change->deletes_history && std::ranges::any_of(change->cuts, is_current)) {
        DLOG_CO_TRY(co_await topic_.delete_before(range.end - 1));
    }
    co_return true;
}

}  // namespace dlog::mirror
