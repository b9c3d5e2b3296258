#include "streaming/subscriptions/resumption.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "statements/live/cut_delta.h"
#include "streaming/live_refresh.h"

namespace dlog::duck {
namespace {

[[noreturn]] void reject_resumption(const std::string& reason, const std::string& advice = {}) {
    raise(sqlstate::kSnapshotTooOld, "the subscription cannot continue, because " + reason,
          "Discard its rows, and subscribe again without a token." + advice);
}

/// Ignores whitespace and comments, which differ between clients.
std::uint64_t query_fingerprint(const LivePlan& plan) {
    return live::fingerprint_of(evenly_spaced(live::query_text(plan.definition)));
}

std::uint64_t columns_fingerprint(const LivePlan& plan) {
    std::string text = keeps_rows(plan) ? "changes" : "appends";
    for (std::size_t i = 0; i < plan.names.size(); ++i)
        text += '\n' + plan.names[i] + ' ' + plan.types[i].ToString();
    // No change could correct the rows that an earlier version of a stored view has produced.
    if (!keeps_rows(plan))
        for (const schema::LiveInput& relation : plan.named) text += relation.view_hash;
    return live::fingerprint_of(text);
}

/// Returns an empty cut for a partition that was added later.
contract::OffsetRange cut_in(const live::TokenInput& input, std::size_t partition) {
    return partition < input.cuts.size() ? input.cuts[partition] : contract::OffsetRange();
}

/// Whether the log has replaced records of the earlier cut by others, as after a restore.
bool has_diverged(LiveSession& session, const contract::TopicPtr& topic, std::size_t partition,
                  const contract::OffsetRange& earlier, const contract::OffsetRange& present) {
    if (earlier.epoch == contract::kNoEpoch || earlier.epoch == present.epoch ||
        earlier.end <= present.first)
        return false;
    return !value_or_raise(session.log().still_has(topic, static_cast<std::int32_t>(partition),
                                                   {.end = earlier.end, .epoch = earlier.epoch}));
}

void check_token_input(LiveSession& session, const contract::TopicPtr& topic,
                       const live::TokenInput& read, const PinnedLog::Ranges& cuts,
                       bool is_resuming) {
    const std::string name = ddl::quoted(topic->name);
    // A restored or mirrored topic has another id. Its epochs could not show a divergence.
    if (read.topic != live::fingerprint_of(topic->id) || read.cuts.size() > cuts.size())
        reject_resumption(name + " has been replaced by another topic");
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        const contract::OffsetRange earlier = cut_in(read, i);
        const live::InputLoss loss = live::find_loss(earlier, cuts[i]);
        if (loss == live::InputLoss::kDeleted)
            reject_resumption(
                "records of " + name + " were deleted before it read them",
                " The topic's retention limits how far a subscription can fall behind.");
        if (loss == live::InputLoss::kCompacted && is_resuming)
            reject_resumption(
                "compaction has removed history of " + name + " that it needs",
                " The topic's min.compaction.lag.ms limits how long a token is valid.");
        if (loss == live::InputLoss::kRewound || has_diverged(session, topic, i, earlier, cuts[i]))
            reject_resumption(name + " has lost records that it has read, as after a restore or " +
                              "an unclean leader election");
    }
}

void check_token_inputs(LiveSession& session, const LivePlan& plan, const live::ResumeToken& token,
                        const InputCuts& cuts, bool is_resuming) {
    if (token.inputs.size() != plan.inputs.size())
        reject_resumption("its query now reads other topics");
    for (std::size_t i = 0; i < plan.inputs.size(); ++i)
        if (is_resuming || !plan.inputs[i]->is_keyed())
            check_token_input(session, plan.inputs[i], token.inputs[i], cuts[i], is_resuming);
}

/// Returns the time indexes of the log that drives the watermark, or null if it has none.
auto* clock_indexes(const LivePlan& plan, auto& progress) {
    const auto found = plan.clock
                           ? progress.times.find(plan.sources[*plan.clock].topic->first_id() + '.' +
                                                 std::to_string(*plan.clock))
                           : progress.times.end();
    return found == progress.times.end() ? nullptr : &found->second;
}

/// Sets the start of each cut to the oldest offset that an open window may depend on.
void note_window_starts(const LivePlan& plan, const live::Progress& progress,
                        const live::TokenInput* previous, live::TokenInput& input) {
    const auto* const indexes = clock_indexes(plan, progress);
    const bool has_closed = indexes && progress.closed != live::kNoTime && !plan.has_sessions();
    for (std::size_t i = 0; i < input.cuts.size(); ++i) {
        contract::OffsetRange& cut = input.cuts[i];
        std::int64_t first = previous ? cut_in(*previous, i).first : cut.first;
        if (has_closed)
            first = std::max(first, live::TimeIndex(indexes->at(i))
                                        .first_offset(progress.closed - plan.window->size_us));
        cut.first = std::min(first, cut.stable_end());
    }
}

/// Restores what a refresh cannot compute again from the remaining records.
void restore_windows(const LivePlan& plan, const live::ResumeToken& token,
                     live::Progress& progress) {
    if (plan.definition.closes_windows()) progress.closed = token.closed;
    if (!plan.counted) return;
    progress.frozen = token.frozen;
    progress.counts = token.counts;
    progress.joined_counts = token.joined_counts;
    auto* const indexes = clock_indexes(plan, progress);
    if (indexes == nullptr) return;
    // The new indexes have not seen the deleted records, any of which may have been the newest.
    const auto& cuts = progress.inputs.at(plan.sources[*plan.clock].topic->first_id());
    for (std::size_t i = 0; i < cuts.size(); ++i)
        if (cuts[i].first > 0)
            indexes->at(i).add_from(0, {.offset = cuts[i].first, .newest = token.newest});
}

}  // namespace

live::ResumeToken read_token(const LivePlan& plan, std::string_view text) {
    auto token = live::parse_token(text);
    if (!token)
        raise(sqlstate::kInvalidParameterValue,
              "the resume token is damaged, or comes from a later DLog release",
              "Pass the whole _row of a progress row.");
    if (token->query != query_fingerprint(plan))
        raise(sqlstate::kInvalidParameterValue, "the resume token belongs to another query",
              "Resume with the same query text and parameters.");
    return *std::move(token);
}

live::ResumeToken make_token(const LivePlan& plan, const InputCuts& cuts,
                             const live::Progress& progress, const MemoryStore& store,
                             const live::ResumeToken& previous) {
    live::ResumeToken token{.query = query_fingerprint(plan),
                            .columns = columns_fingerprint(plan),
                            .checksum = store.checksum(progress.closed),
                            .closed = progress.closed,
                            .frozen = progress.frozen,
                            .counts = progress.counts,
                            .joined_counts = progress.joined_counts};
    if (const auto* const indexes = clock_indexes(plan, progress))
        for (const live::TimeIndex& index : *indexes)
            token.newest = std::max(token.newest, index.last().newest);
    for (std::size_t i = 0; i < plan.inputs.size(); ++i) {
        const contract::Topic& topic = *plan.inputs[i];
        live::TokenInput input{.topic = live::fingerprint_of(topic.id),
                               .cuts = progress.inputs.at(topic.first_id())};
        // A part of a backlog has no epoch, but that of a later record is as good (`ReadMark`).
        for (std::size_t partition = 0; partition < input.cuts.size(); ++partition)
            input.cuts[partition].epoch = cuts[i].at(partition).epoch;
        const bool is_known = i < previous.inputs.size() && previous.inputs[i].topic == input.topic;
        if (keeps_rows(plan) && plan.keeps_windows() && !topic.is_keyed())
            note_window_starts(plan, progress, is_known ? &previous.inputs[i] : nullptr, input);
        token.inputs.push_back(std::move(input));
    }
    return token;
}

void check_definition(const LivePlan& plan, const live::ResumeToken& token) {
    if (token.columns != columns_fingerprint(plan))
        reject_resumption(
            "its columns, a view that it reads, or the PRIMARY KEY or row ids of an input have "
            "changed");
}

void check_logs(LiveSession& session, const LivePlan& plan, const live::ResumeToken& token,
                const InputCuts& cuts) {
    check_token_inputs(session, plan, token, cuts, false);
}

Rebuilt rebuild(LiveSession& session, const LivePlan& plan, const live::ResumeToken& token,
                MemoryStore& store) {
    check_definition(plan, token);
    InputCuts cuts = current_cuts(session, plan);
    check_token_inputs(session, plan, token, cuts, true);
    bool has_lost_records = false;
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        for (std::size_t partition = 0; partition < cuts[i].size(); ++partition) {
            const contract::OffsetRange earlier = cut_in(token.inputs[i], partition);
            contract::OffsetRange& cut = cuts[i][partition];
            has_lost_records |= !plan.inputs[i]->is_keyed() && cut.first > earlier.first;
            cut = live::retained(earlier, cut);
        }
    }
    const live::Progress start{.closed =
                                   plan.definition.closes_windows() ? token.closed : live::kNoTime};
    const RefreshOptions options{.only_appends = plan.only_adds(),
                                 .skips_records = !keeps_rows(plan)};
    Rebuilt rebuilt{.progress = refresh(session, plan, cuts, start, store, options).progress};
    restore_windows(plan, token, rebuilt.progress);

    const live::RowChecksum checksum = store.checksum(rebuilt.progress.closed);
    if (checksum != token.checksum && has_lost_records && plan.keeps_windows())
        reject_resumption("records of its open windows have been deleted",
                          " To avoid this, close windows with EMIT CHANGES WITHIN, or subscribe to "
                          "a materialized view.");
    if (checksum.keys != token.checksum.keys)
        reject_resumption(
            "its query no longer returns the rows that it returned at the token",
            " Deleted records, now(), random() and ties at a LIMIT cause this. A subscription to a "
            "materialized view of the query avoids it.");
    rebuilt.must_resend = checksum != token.checksum;
    if (rebuilt.must_resend) rebuilt.progress.shape = 0;
    return rebuilt;
}

}  // namespace dlog::duck
