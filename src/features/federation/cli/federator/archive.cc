#include "federation/cli/federator/archive.h"

#include <map>

#include "base/result.h"
#include "client/admin/admin.h"
#include "merkle/tree.h"

namespace dlog::federator {

namespace {

constexpr std::int64_t kServedSizeMax = 4 << 20;
constexpr std::size_t kServedBlockBytes = 256 << 10;

struct HistoryNodes final : merkle::NodeSource {
    std::optional<merkle::Hash> find(merkle::NodeId node) const override { return nodes.at(node); }

    std::map<merkle::NodeId, std::optional<merkle::Hash>> nodes;
};

/// Removes the batches below `end` from the front of `batches`, and returns them.
ByteView take_batches(ByteView& batches, Offset end) {
    record::BatchSplitter splitter(batches);
    const ByteView all = batches;
    for (auto batch = splitter.next(); batch && *batch; batch = splitter.next()) {
        if ((*batch)->header.base_offset >= end) break;
        batches = splitter.rest();
    }
    return all.first(all.size() - batches.size());
}

}  // namespace

Task<Result<chain::CharterPtr>> Archive::genesis() {
    const std::string topic = topics_.blocks();
    DLOG_CO_TRY_ASSIGN(const Offset end,
                       co_await offset_at(cluster_, topic, client::kLatestOffset));
    if (end == Offset{0}) co_return fatal("the topic " + topic + " is empty");
    DLOG_CO_TRY_ASSIGN(const Buffer batch, co_await read_batches(cluster_, topic, Offset{0}, 1));
    DLOG_CO_TRY_ASSIGN(const auto values, values_in(batch, Offset{0}));
    auto settings = chain::parse_settings(as_text(values.at(0).view()));
    auto charter = chain::make_charter(std::move(settings).value_or(chain::Settings()));
    if (!charter) co_return fatal("the topic " + topic + " does not start with a genesis");
    co_return *std::move(charter);
}

Task<Result<std::vector<StoredBlock>>> Archive::blocks(Height from, std::size_t bytes_max) {
    DLOG_CO_TRY_ASSIGN(const Buffer batches,
                       co_await read_batches(cluster_, topics_.blocks(), Offset(from), bytes_max));
    DLOG_CO_TRY_ASSIGN(const auto values, values_in(batches, Offset(from)));
    std::vector<StoredBlock> all;
    for (const Buffer& value : values) {
        const Height height = from + std::ssize(all);
        auto block = chain::decode<StoredBlock>(value);
        if (!block || block->light.header.height != height) {
            co_return fatal("block " + std::to_string(height) + " in the topic " +
                            topics_.blocks() + " is corrupt, or was written by a later version");
        }
        all.push_back(*std::move(block));
    }
    co_return all;
}

Task<Result<StoredBlock>> Archive::block(Height height) {
    DLOG_CO_TRY_ASSIGN(auto all, co_await blocks(height, 1));
    co_return std::move(all.at(0));
}

Task<Result<std::vector<member::Decided>>> Archive::decided(Height from, Height to) {
    DLOG_CO_TRY_ASSIGN(auto stored, co_await blocks(from, kServedBlockBytes));
    std::size_t count = 0;
    for (std::int64_t size = 0; count < stored.size() && size < kServedSizeMax; ++count) {
        if (stored[count].light.header.height > to) break;
        for (const chain::RunHead& run : stored[count].body.runs) size += run.size;
    }
    DLOG_ASSERT(count > 0, from, to);
    stored.resize(count);
    DLOG_CO_TRY_ASSIGN(
        const Buffer records,
        co_await read_range(cluster_, topics_.records, Offset(stored.front().first_offset),
                            Offset(stored.back().end_offset)));
    std::vector<member::Decided> messages;
    ByteView rest = records.view();
    for (const StoredBlock& one : stored) {
        auto runs = chain::extract_runs(one.block(), take_batches(rest, Offset(one.end_offset)));
        if (!runs) co_return fatal(runs.error());
        messages.push_back({one.block(), one.light.commit, *std::move(runs)});
    }
    co_return messages;
}

Task<Result<StoredBlock>> Archive::find(Offset offset, Height last) {
    for (Height first = 1; first <= last;) {
        const Height middle = first + (last - first) / 2;
        DLOG_CO_TRY_ASSIGN(StoredBlock stored, co_await block(middle));
        if (offset.value < stored.first_offset) {
            last = middle - 1;
        } else if (offset.value >= stored.end_offset) {
            first = middle + 1;
        } else {
            co_return stored;
        }
    }
    co_return fatal("no block of " + topics_.records + " has the offset " +
                    std::to_string(offset.value));
}

Task<Result<chain::RecordProof>> Archive::prove_in(const StoredBlock* block, Offset offset) {
    const Offset first(block->first_offset);
    DLOG_CO_TRY_ASSIGN(const Buffer records, co_await read_range(cluster_, topics_.records, first,
                                                                 Offset(block->end_offset)));
    auto made = chain::RecordProof::make(records.view(), first, offset);
    if (!made) co_return fatal(made.error());
    co_return *std::move(made);
}

Task<Result<chain::Receipt>> Archive::prove(Offset offset) {
    DLOG_CO_TRY_ASSIGN(chain::CharterPtr charter, co_await genesis());
    const auto first_state = chain::genesis_state(std::move(charter));
    if (!first_state) co_return fatal(first_state.error());
    DLOG_CO_TRY_ASSIGN(const Offset end,
                       co_await offset_at(cluster_, topics_.blocks(), client::kLatestOffset));
    DLOG_CO_TRY_ASSIGN(const StoredBlock target, co_await find(offset, end.value - 1));
    chain::Receipt receipt;
    DLOG_CO_TRY_ASSIGN(receipt.record, co_await prove_in(&target, offset));
    // Bisection, as in CometBFT's light client. The block after a trusted one is always endorsed.
    chain::ValidatorSet trusted = first_state->validators;
    const Height last = target.light.header.height;
    for (Height reached = 0, next = last; reached < last;) {
        DLOG_CO_TRY_ASSIGN(StoredBlock stored, co_await block(next));
        if (next > reached + 1 && !stored.light.is_endorsed_by(trusted)) {
            next = reached + (next - reached) / 2;
            continue;
        }
        trusted = stored.light.successors();
        receipt.blocks.push_back(std::move(stored.light));
        reached = std::exchange(next, last);
    }
    if (const auto proven = chain::verify_receipt(receipt, *first_state); !proven) {
        co_return fatal("this cluster's copy of " + topics_.records +
                        " is corrupt: " + proven.error());
    }
    co_return receipt;
}

Task<Result<chain::StorageProof>> Archive::prove_storage(chain::Challenge challenge,
                                                         Offset offset) {
    DLOG_CO_TRY_ASSIGN(const StoredBlock target, co_await find(offset, challenge.height));
    const auto index = static_cast<std::uint64_t>(target.light.header.height - 1);
    chain::StorageProof shown{{}, target.light.header.app_hash, index};
    DLOG_CO_TRY_ASSIGN(shown.record, co_await prove_in(&target, offset));
    const merkle::LeafRange leaf{index, index + 1};
    const auto size = static_cast<std::uint64_t>(challenge.height);
    HistoryNodes history;
    for (const merkle::NodeId node : merkle::nodes_of_proof(leaf, size)) {
        DLOG_CO_TRY_ASSIGN(const StoredBlock last,
                           co_await block(static_cast<Height>((node.index + 1) << node.level)));
        history.nodes[node] = last.history_node(node.level);
    }
    auto path = merkle::make_proof(merkle::Hashing::kBlake3, history, leaf, size);
    if (!path) co_return fatal(path.error().reason);
    shown.path = *std::move(path);
    co_return shown;
}

Task<Result<std::string>> Archive::status() {
    const std::string topic = topics_.status();
    DLOG_CO_TRY_ASSIGN(const Offset start,
                       co_await offset_at(cluster_, topic, client::kEarliestOffset));
    DLOG_CO_TRY_ASSIGN(const Offset end,
                       co_await offset_at(cluster_, topic, client::kLatestOffset));
    if (start >= end) {
        co_return fatal("no process has reported on " + topics_.records +
                        " lately: start one with `dlog federation run`");
    }
    DLOG_CO_TRY_ASSIGN(const Buffer batch, co_await read_batches(cluster_, topic, end - 1, 1));
    DLOG_CO_TRY_ASSIGN(const auto values, values_in(batch, end - 1));
    co_return std::string(as_text(values.at(0).view()));
}

}  // namespace dlog::federator
