#include "federation/cli/federator/store.h"

#include <utility>

#include "base/log.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "port/clock.h"
#include "port/entropy.h"

namespace dlog::federator {

namespace {

constexpr std::size_t kAppendBytes = 8 << 20;
constexpr std::size_t kReplayPageBytes = 1 << 20;
constexpr Duration kProgressInterval = seconds(5);

Buffer batch_at(const Buffer& value, Timestamp time, Offset offset) {
    Buffer batch = batch_of({value}, time);
    chain::assign_offsets(batch, offset);
    return batch;
}

}  // namespace

Store::Store(client::Cluster& cluster, chain::CharterPtr genesis)
    : cluster_(cluster),
      genesis_(std::move(genesis)),
      topics_{genesis_->topic},
      source_(mirror_source_for(chain::chain_id_of(*genesis_))),
      archive_(cluster, topics_) {}

client::CopyAppend Store::journal_append(const std::vector<Buffer>& entries) {
    client::CopyAppend append{.topic = topics_.journal(), .source = source_, .from = journal_end_};
    append.batches = batch_of(entries, cluster_.ports().clock.wall_now());
    append.to = journal_end_ = chain::assign_offsets(append.batches, journal_end_);
    return append;
}

/// Replays the entries from `*next` on, and advances it to the journal's end.
Task<Result<void>> Store::read_journal(member::Journal* journal, Offset* next) {
    const std::string topic = topics_.journal();
    DLOG_CO_TRY_ASSIGN(const auto range, co_await range_of(cluster_, topic, source_));
    DLOG_CO_TRY_ASSIGN(const Offset start,
                       co_await offset_at(cluster_, topic, client::kEarliestOffset));
    for (*next = std::max(*next, start); *next < range.end;) {
        DLOG_CO_TRY_ASSIGN(const Buffer page,
                           co_await read_batches(cluster_, topic, *next, kAppendBytes));
        DLOG_CO_TRY_ASSIGN(const auto values, values_in(page, *next));
        for (const Buffer& value : values) {
            auto entry = chain::decode<member::JournalEntry>(value);
            if (!entry) co_return fatal("the topic " + topic + " has a corrupt record: delete it");
            journal->apply(*std::move(entry));
            ++*next;
        }
    }
    co_return {};
}

Task<Result<member::Journal>> Store::take_over_journal(bool is_restored) {
    const port::Ports& ports = cluster_.ports();
    member::Journal journal;
    // A running process may append between the read and the takeover.
    for (Offset next{0};;) {
        DLOG_CO_TRY_ASSIGN(const Offset blocks_end,
                           co_await offset_at(cluster_, topics_.blocks(), client::kLatestOffset));
        DLOG_CO_TRY(co_await read_journal(&journal, &next));
        DLOG_CO_TRY_ASSIGN(const Offset start, co_await offset_at(cluster_, topics_.journal(),
                                                                  client::kEarliestOffset));
        // A takeover precedes the genesis, and a checkpoint precedes each deletion.
        const bool has_lost_entries = next == Offset{0}
                                          ? blocks_end > Offset{0}
                                          : start > Offset{0} && journal.checkpoint.empty();
        std::vector<Buffer> entries = {
            chain::encode(member::JournalEntry(member::Takeover{ports.entropy.next()}))};
        if (is_restored || has_lost_entries) {
            journal.abstention = {ports.clock.wall_now().ms};
            entries.push_back(chain::encode(member::JournalEntry(journal.abstention)));
        }
        journal_end_ = next;
        DLOG_CO_TRY_ASSIGN(const auto appended,
                           co_await client::append_copy(cluster_, journal_append(entries),
                                                        cluster_.default_deadline()));
        if (appended.is_appended) co_return journal;
    }
}

Task<Result<Store::Ranges>> Store::read_ranges(bool is_restored) {
    Ranges ranges;
    const std::pair<std::string, client::CopyRange*> all[] = {{topics_.records, &ranges.records},
                                                              {topics_.ledger(), &ranges.ledger},
                                                              {topics_.blocks(), &ranges.blocks}};
    for (const auto& [topic, range] : all) {
        if (is_restored && range == &ranges.blocks) {
            DLOG_CO_TRY_ASSIGN(range->end,
                               co_await offset_at(cluster_, topic, client::kLatestOffset));
        } else {
            DLOG_CO_TRY_ASSIGN(*range, co_await range_of(cluster_, topic, source_));
        }
        DLOG_CO_TRY_ASSIGN(range->start,
                           co_await offset_at(cluster_, topic, client::kEarliestOffset));
    }
    if (ranges.blocks.start == Offset{0}) co_return ranges;
    co_return fatal("the topic " + topics_.blocks() +
                    " has lost its first blocks: delete it to download them again");
}

Task<Result<Recovered>> Store::recover(bool is_restored) {
    auto state = chain::genesis_state(genesis_);
    if (!state) co_return fatal(state.error());
    DLOG_CO_TRY(co_await set_up_topics(cluster_, genesis_,
                                       is_restored ? Occasion::kRestore : Occasion::kStart));
    // The process reports a topic that has lost records, but still runs.
    const auto checked = co_await repair_topics(cluster_, topics_, Offset{0});
    if (!checked && !is_fatal(checked.error())) co_return unexpected(checked.error());
    DLOG_CO_TRY_ASSIGN(member::Journal journal, co_await take_over_journal(is_restored));
    DLOG_CO_TRY_ASSIGN(const Ranges ranges, co_await read_ranges(is_restored));
    if (ranges.blocks.end == Offset{0}) {
        const Buffer text = Buffer::copy_of(as_bytes(chain::settings_text(genesis_->settings)));
        std::vector<client::CopyAppend> appends = {
            {topics_.blocks(), 0, source_, Offset{0}, Offset{1}}};
        appends[0].batches = batch_of({text}, cluster_.ports().clock.wall_now());
        DLOG_CO_TRY(co_await append_exactly(cluster_, std::move(appends)));
    }
    auto saved = is_restored ? std::nullopt : chain::decode_state(journal.checkpoint);
    if (saved && saved->height < ranges.blocks.end.value &&
        saved->end_offset <= ranges.records.end.value &&
        saved->ledger_end <= ranges.ledger.end.value) {
        state = *std::move(saved);
    }
    DLOG_CO_TRY_ASSIGN(chain::State last, co_await replay(*std::move(state), ranges, is_restored));
    if (is_restored) {
        DLOG_CO_TRY(co_await set_mirror_source(cluster_, topics_.blocks(), source_));
        DLOG_CO_TRY(co_await range_of(cluster_, topics_.blocks(), source_));
    }
    co_return Recovered{std::make_shared<const chain::State>(std::move(last)), std::move(journal)};
}

Task<Result<chain::State>> Store::replay(chain::State state, Ranges ranges, bool verifies) {
    const port::Ports& ports = cluster_.ports();
    Height last = ranges.blocks.end.value - 1;
    for (Instant report_at = ports.clock.now() + kProgressInterval; state.height < last;) {
        DLOG_CO_TRY_ASSIGN(const auto page,
                           co_await archive_.blocks(state.height + 1, kReplayPageBytes));
        // The ledger follows from the blocks, so what it lacks is written again.
        std::vector<Buffer> ledger;
        const Offset ledger_from(std::max(state.ledger_end, ranges.ledger.end.value));
        for (const StoredBlock& stored : page) {
            if (stored.end_offset > ranges.records.end.value) last = state.height;
            if (state.height == last) break;
            if (state.charter->version > chain::kVersionMax) {
                co_return fatal("the stored blocks require a later version of DLog");
            }
            if (verifies) DLOG_CO_TRY(co_await verify(&state, &stored, &ranges));
            auto next = chain::replay_block(state, stored.block());
            if (!next)
                co_return fatal("the topic " + topics_.blocks() + " is corrupt: " + next.error());
            if (state.ledger_end >= ledger_from.value) ledger.push_back(next->ledger);
            state = std::move(next->state);
        }
        std::vector<client::CopyAppend> appends = {{topics_.ledger(), 0, source_, ledger_from,
                                                    Offset(state.ledger_end), kNoOffset,
                                                    chain::concatenate(ledger)}};
        DLOG_CO_TRY(co_await append_exactly(cluster_, std::move(appends)));
        if (ports.clock.now() < report_at) continue;
        report_at = ports.clock.now() + kProgressInterval;
        ports.log.info("replaying the stored blocks", {{"height", state.height}, {"last", last}});
    }
    co_return state;
}

/// Checks a block as untrusted input, unless retention has deleted its records.
Task<Result<void>> Store::verify(const chain::State* state, const StoredBlock* stored,
                                 const Ranges* ranges) {
    const auto corrupt = [&](const std::string& reason) {
        return fatal("the restored topics differ from the federation's (" + reason + "): delete " +
                     topics_.records + ", " + topics_.ledger() + " and " + topics_.blocks() +
                     " to download them again");
    };
    const auto& light = stored->light;
    const auto is_signed = cometbft::verify_commit(light.header, light.commit, state->validators);
    if (!is_signed) co_return corrupt(is_signed.error());
    if (state->end_offset < ranges->records.start.value) co_return {};
    const auto records = co_await read_range(cluster_, topics_.records, Offset(state->end_offset),
                                             Offset(stored->end_offset));
    if (!records) {
        co_return is_fatal(records.error()) ? corrupt(records.error().detail)
                                            : unexpected(records.error());
    }
    if (chain::hash_of(stored->body) != light.header.data_hash) co_return corrupt("a block's body");
    const auto runs = chain::extract_runs(stored->block(), records->view());
    if (!runs) co_return corrupt(runs.error());
    const auto executed = chain::validate_block(std::make_shared<const chain::State>(*state),
                                                stored->block(), *runs, scratch_);
    if (!executed) co_return corrupt(executed.error());
    auto rest = co_await compare(cluster_, topics_.records, (*executed)->records, ranges->records);
    if (rest)
        rest = co_await compare(cluster_, topics_.ledger(), (*executed)->ledger, ranges->ledger);
    if (rest) co_return {};
    co_return is_fatal(rest.error()) ? corrupt(rest.error().detail) : unexpected(rest.error());
}

Store::Plan Store::plan(std::deque<member::Write>& writes) {
    Plan plan{.appends = {}, .is_journal = !writes.front().decision};
    std::vector<member::Write> taken;
    for (std::size_t size_bytes = 0; !writes.empty() && size_bytes < kAppendBytes;
         writes.pop_front()) {
        member::Write& write = writes.front();
        // A checkpoint starts its own batch, so that deleting what precedes it divides no batch.
        if (write.decision.has_value() == plan.is_journal ||
            (write.is_checkpoint && !taken.empty()))
            break;
        size_bytes +=
            plan.is_journal ? write.entry.size() : write.decision->executed->records.size();
        taken.push_back(std::move(write));
    }
    plan.write_count = taken.size();
    std::vector<Buffer> entries, records, ledger, blocks;
    for (const auto& [decision, entry, is_checkpoint] : taken) {
        entries.push_back(entry);
        if (!decision) continue;
        const chain::Executed& executed = *decision->executed;
        records.push_back(executed.records);
        ledger.push_back(executed.ledger);
        blocks.push_back(batch_at(chain::encode(StoredBlock::of(executed, decision->commit)),
                                  Timestamp{executed.after->time_ms},
                                  Offset(executed.after->height)));
    }
    if (plan.is_journal) {
        plan.appends.push_back(journal_append(entries));
        plan.is_checkpoint = taken.front().is_checkpoint;
        return plan;
    }
    const chain::State& before = *taken.front().decision->executed->before;
    const chain::State& after = *taken.back().decision->executed->after;
    const auto add = [&](std::string topic, std::int64_t from, std::int64_t to, const auto& parts) {
        plan.appends.push_back({std::move(topic), 0, source_, Offset(from), Offset(to), kNoOffset,
                                chain::concatenate(parts)});
    };
    add(topics_.records, before.end_offset, after.end_offset, records);
    add(topics_.ledger(), before.ledger_end, after.ledger_end, ledger);
    add(topics_.blocks(), before.height + 1, after.height + 1, blocks);
    return plan;
}

Task<Result<void>> Store::perform(Plan plan) {
    auto written = co_await append_exactly(cluster_, plan.appends);
    if (written && plan.is_checkpoint) {
        // This is a separate call, so that nothing is deleted if another process has taken over.
        const client::CopyAppend& last = plan.appends.front();
        const client::CopyAppend trim{last.topic, 0, source_, last.to, last.to, last.from};
        DLOG_CO_TRY(co_await client::append_copy(cluster_, trim, cluster_.default_deadline()));
    }
    if (written || !is_fatal(written.error())) co_return written;
    co_return fatal(written.error().detail +
                    (plan.is_journal ? "; another process has taken over this member, or the "
                                       "cluster was restored: then start again with --restored"
                                     : "; delete that topic, and start again to download it"));
}

}  // namespace dlog::federator
