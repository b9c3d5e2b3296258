#include "federation/chain/block.h"

#include <utility>

#include "base/assert.h"
#include "base/json.h"
#include "base/result.h"
#include "base/time_text.h"
#include "federation/chain/actions.h"
#include "integrity/leaves/batch_leaves.h"
#include "record/builder.h"

namespace dlog::chain {

namespace {

Result<void> apply_run(Execution& execution, const RunHead& run) {
    State& state = execution.state;
    if (run.charter != state.charter->hash || !state.charter->members.contains(run.member)) {
        return unexpected("a run is from another charter");
    }
    MemberState& member = state.members.at(run.member);
    if (run.sequence != member.next_sequence || run.previous != member.last_run) {
        return unexpected("a run of " + run.member + " does not follow its previous run");
    }
    ++member.next_sequence;
    member.last_run = run.id();
    member.outbox = run.outbox;
    if (run.record_count > 0) {
        execution.post({"records", run.member, 0, {}, state.end_offset, run.record_count});
    }
    state.end_offset += run.record_count;
    state.total_size += run.size;
    return {};
}

Result<Execution> execute(const State& state, const Origin& origin, const Body& body) {
    DLOG_ASSERT(state.charter->version <= kVersionMax, state.charter->version);
    if (origin.time_ms <= state.time_ms || origin.time_ms > kTimeMsMax) {
        return unexpected("the block's time is not after that of the previous block");
    }
    if (!state.validators.find(origin.proposer)) return unexpected("the proposer is no validator");
    DLOG_TRY(check_limits(body));
    Execution execution = begin_block(state, origin.time_ms);
    execution.state.proposer = origin.proposer;
    for (const RunHead& run : body.runs) DLOG_TRY(apply_run(execution, run));
    for (const Transaction& transaction : body.transactions) {
        DLOG_TRY(apply(execution, transaction));
    }
    end_block(execution);
    return execution;
}

/// Returns the block's header, and records it in the state.
cometbft::Header seal(const State& before, Execution& execution, const Body& body,
                      const Hash& records_root) {
    State& after = execution.state;
    cometbft::Header header{
        .app_version = before.charter->version,
        .chain_id = before.chain_id,
        .height = after.height,
        .time_ms = after.time_ms,
        .last_block = before.height == 0 ? std::nullopt : std::optional(before.last_block),
        .data_hash = hash_of(body),
        .validators_hash = before.validators.hash(),
        .next_validators_hash = after.validators.hash(),
        .consensus_hash = after.charter->hash,
        .app_hash = records_root,
        .last_results_hash = hash_of(execution.ledger),
        .proposer = after.proposer};
    after.last_block = header.hash();
    after.history.append({&records_root, 1});
    return header;
}

Buffer finish_batch(record::BatchBuilder& builder) {
    return builder.record_count() == 0 ? Buffer() : builder.build().value();
}

Buffer appended_batch(const Body& body, std::int64_t time_ms) {
    record::BatchBuilder builder({});
    for (const Transaction& transaction : body.transactions) {
        if (transaction.action != "append") continue;
        const record::Record record = appended_record(transaction, time_ms);
        builder.append(record.timestamp, record.key, record.value);
    }
    return finish_batch(builder);
}

Buffer ledger_batch(const Execution& execution, Offset first) {
    const Timestamp time{execution.state.time_ms};
    record::BatchSpec spec;
    spec.base_offset = first;
    record::BatchBuilder builder(spec);
    for (const LedgerEntry& entry : execution.ledger) {
        const bool has_records = entry.record_count > 0;
        const std::string row = json_object(
            {{"height", std::to_string(execution.state.height)},
             {"time", json_string(utc_text(time))},
             {"kind", json_string(entry.kind)},
             {"account", json_string(entry.account)},
             {"amount", std::to_string(entry.amount)},
             {"first_offset", has_records ? std::to_string(entry.first_offset) : "null"},
             {"records", has_records ? std::to_string(entry.record_count) : "null"},
             {"detail", entry.detail.empty() ? "null" : json_string(entry.detail)}});
        builder.append(time, as_bytes(entry.account), as_bytes(row));
    }
    return finish_batch(builder);
}

std::unexpected<std::string> wrong_header(const Block& block) {
    return unexpected("the header of block " + std::to_string(block.header.height) +
                      " does not match its contents or the previous block");
}

}  // namespace

std::int64_t size_of(const Transaction& transaction) {
    return std::ssize(encode(transaction));
}

Result<void> check_limits(const Body& body) {
    std::int64_t size = 0;
    for (const RunHead& run : body.runs) {
        if (run.size < 0 || run.size > kRunSizeMax || run.record_count < 0 ||
            run.record_count > run.size) {
            return unexpected("a run has an invalid size");
        }
        size += run.size;
    }
    for (const Transaction& transaction : body.transactions) size += size_of(transaction);
    if (size > kBlockSizeMax || body.runs.size() > kBlockRunsMax ||
        body.transactions.size() > kBlockTransactionsMax) {
        return unexpected("the block is too large");
    }
    return {};
}

Offset assign_offsets(Buffer& batches, Offset first) {
    for (MutableBytes rest = batches.mutable_view(); !rest.empty();) {
        const record::BatchHeader header = record::read_batch_header(rest).value();
        DLOG_ASSERT(header.size_bytes() <= rest.size(), header.size_bytes(), rest.size());
        record::set_base_offset(rest.first(header.size_bytes()), first);
        first = first + header.record_count;
        rest = rest.subspan(header.size_bytes());
    }
    return first;
}

Result<ExecutedPtr> build_block(StatePtr state, Origin origin, Body body,
                                std::span<const Buffer> batches, record::ReaderScratch& scratch) {
    DLOG_ASSERT(batches.size() == body.runs.size(), batches.size(), body.runs.size());
    DLOG_TRY_ASSIGN(Execution execution, execute(*state, origin, body));
    std::vector<Buffer> parts(batches.begin(), batches.end());
    parts.push_back(appended_batch(body, origin.time_ms));
    Buffer records = concatenate(parts);
    const Offset first(state->end_offset);
    const Offset end = assign_offsets(records, first);
    DLOG_ASSERT(end.value == execution.state.end_offset, end, execution.state.end_offset);
    merkle::LeafHasher hasher;
    DLOG_TRY_ASSIGN(const auto hashed,
                    leaves::hash_batches(records.view(), first, hasher, scratch));
    merkle::Frontier tree(merkle::Hashing::kBlake3);
    tree.append(hashed.leaves);
    Buffer ledger = ledger_batch(execution, Offset(state->ledger_end));
    cometbft::Header header = seal(*state, execution, body, tree.root());
    return std::make_shared<const Executed>(
        Executed{.block = {std::move(header), std::move(body)},
                 .before = std::move(state),
                 .after = std::make_shared<const State>(std::move(execution.state)),
                 .records = std::move(records),
                 .ledger = std::move(ledger)});
}

Result<ExecutedPtr> validate_block(StatePtr state, const Block& block,
                                   std::span<const Buffer> batches,
                                   record::ReaderScratch& scratch) {
    const Origin origin{block.header.time_ms, block.header.proposer};
    DLOG_TRY_ASSIGN(ExecutedPtr executed,
                    build_block(std::move(state), origin, block.body, batches, scratch));
    if (executed->block.header != block.header) return wrong_header(block);
    return executed;
}

Result<Replayed> replay_block(const State& state, const Block& block) {
    const cometbft::Header& header = block.header;
    DLOG_TRY_ASSIGN(Execution execution,
                    execute(state, {header.time_ms, header.proposer}, block.body));
    if (seal(state, execution, block.body, header.app_hash) != header) return wrong_header(block);
    Buffer ledger = ledger_batch(execution, Offset(state.ledger_end));
    return Replayed{std::move(execution.state), std::move(ledger)};
}

Result<std::vector<Buffer>> extract_runs(const Block& block, ByteView records) {
    std::vector<Buffer> runs;
    record::BatchSplitter splitter(records);
    for (const RunHead& run : block.body.runs) {
        std::vector<Buffer> batches;
        for (std::int64_t left = run.record_count; left > 0;) {
            const auto batch = splitter.next();
            if (!batch || !*batch) break;
            Buffer& copy = batches.emplace_back(Buffer::copy_of((*batch)->bytes));
            record::set_base_offset(copy.mutable_view(), Offset{0});
            record::set_leader_epoch(copy.mutable_view(), kNoEpoch);
            left -= (*batch)->header.record_count;
        }
        if (merkle::blake3(runs.emplace_back(concatenate(batches)).view()) != run.digest) {
            return unexpected("the topic's records differ from those of block " +
                              std::to_string(block.header.height));
        }
    }
    return runs;
}

}  // namespace dlog::chain
