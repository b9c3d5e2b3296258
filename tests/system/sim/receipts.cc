#include "receipts.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "clients.h"
#include "integrity/leaves/batch_leaves.h"
#include "merkle/receipt.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/prove_record.h"
#include "record/builder.h"
#include "requests.h"

namespace dlog::simtest {

using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::int32_t kProofPatienceMs = 3000;

}  // namespace

// --- The rules

void ReceiptHistory::proven(Offset offset, std::string_view receipt) {
    ++receipts_;
    const auto parsed = merkle::parse_receipt(receipt);
    if (!parsed) return history_.fail("a receipt cannot be read: " + parsed.error().reason);
    const auto proven = merkle::verify_receipt(*parsed, {});
    if (!proven) return history_.fail("a receipt proves nothing: " + proven.error().reason);
    const merkle::RecordFields& record = proven->content.record;
    if (record.offset != offset || as_text(record.value.value_or(ByteView())) != values_[offset]) {
        history_.fail("a receipt is for another record than that at offset " +
                      std::to_string(offset.value));
    }
    const merkle::TreeHead& tree = proven->log.checkpoint.tree;
    const auto [known, is_new] = roots_.emplace(tree.size, tree.root);
    if (is_new || known->second == tree.root) return;
    history_.fail("two different trees of " + std::to_string(tree.size) + " records were signed");
}

void ReceiptHistory::found(merkle::Frontier& tree, std::vector<merkle::Hash> leaves) {
    for (const merkle::Hash& leaf : leaves) {
        tree.append({&leaf, 1});
        const auto known = roots_.find(tree.size());
        if (known == roots_.end() || known->second == tree.root()) continue;
        history_.fail("the log is not the one of which " + std::to_string(tree.size()) +
                      " records were signed");
    }
}

void ReceiptHistory::check(const merkle::Frontier& tree) {
    if (roots_.empty() || roots_.rbegin()->first <= tree.size()) return;
    history_.fail("the log has " + std::to_string(tree.size()) + " records, and " +
                  std::to_string(roots_.rbegin()->first) + " were signed");
}

void ReceiptHistory::wrote(Offset first, std::vector<std::string> values) {
    for (std::string& value : values) {
        values_[first] = std::move(value);
        ++first;
    }
}

// --- The clients

namespace {

struct Holder {
    Holder(Clients& owner, ReceiptHistory& receipt_history, const ReceiptsPlan& plan)
        : clients(owner),
          history(receipt_history),
          topic(plan.topic),
          wire(owner.ports, owner.nodes, {.topic = plan.topic}) {}

    Clients& clients;
    ReceiptHistory& history;
    std::string topic;
    Wire wire;
};

/// Sends the records until they are acknowledged. They may be there more than once then.
Task<void> write_values(Holder& self, std::vector<std::string> values) {
    record::BatchBuilder builder(record::BatchSpec{});
    for (const std::string& value : values) {
        builder.append(self.clients.ports.clock.wall_now(), std::nullopt, as_bytes(value));
    }
    const Buffer batch = *builder.build();
    while (true) {
        const auto reply =
            co_await Wire::call(self.wire, 9, produce_request({.topic = self.topic}, batch.view()));
        if (reply) {
            const auto& answer = reply->message.responses.at(0).partition_responses.at(0);
            if (answer.error_code == ErrorCode::kNone) {
                self.history.wrote(Offset(answer.base_offset), std::move(values));
                co_return;
            }
            self.wire.look_again();
        }
        co_await port::sleep_for(self.clients.ports.clock, kShortRetryPause);
    }
}

/// False when there is no receipt now: a quorum may be away.
Task<bool> prove(Holder& self, Offset offset) {
    const auto reply =
        co_await Wire::call(self.wire, 0,
                            protocol::ProveRecordRequest{.topic = self.topic,
                                                         .partition = 0,
                                                         .offset = offset.value,
                                                         .timeout_ms = kProofPatienceMs});
    if (!reply) co_return false;
    const protocol::ProveRecordResponse& answer = reply->message;
    if (answer.error_code == ErrorCode::kNone) {
        self.history.proven(offset, as_text(answer.receipt));
        co_return true;
    }
    if (answer.error_code != ErrorCode::kInvalidRequest) self.wire.look_again();
    co_return false;
}

Task<void> hold_receipts(Clients& clients, ReceiptHistory& history, ReceiptsPlan plan,
                         std::uint64_t seed) {
    Holder self(clients, history, plan);
    Random random(seed);
    while (clients.is_producing) {
        std::vector<std::string> values(1 + random.below(8));
        for (std::string& value : values) value = std::to_string(random.next());
        co_await write_values(self, std::move(values));
        const auto any =
            std::next(history.values().begin(),
                      static_cast<std::ptrdiff_t>(random.below(history.values().size())));
        const Offset offset = random.chance(1, 2) ? history.values().rbegin()->first : any->first;
        if (random.chance(1, 2)) (void)co_await prove(self, offset);
        co_await port::sleep_for(clients.ports.clock, milliseconds(random.between(0, 60)));
    }
    --clients.busy_producers;
}

/// Hashes the records of one answer; returns where to go on.
Offset hash_records(ByteView bytes, Offset from, ReceiptHistory& history, merkle::Frontier& tree) {
    merkle::LeafHasher hasher;
    record::ReaderScratch scratch;
    auto found = leaves::hash_batches(bytes, from, hasher, scratch);
    if (!found) return from;
    const auto count = static_cast<std::int64_t>(found->leaves.size());
    history.found(tree, std::move(found->leaves));
    return from + count;
}

}  // namespace

Task<void> run_receipts(Clients& clients, ReceiptHistory& history, ReceiptsPlan plan) {
    Random random(plan.seed);
    ++clients.busy_producers;
    co_await make_topic(
        clients, {.name = plan.topic,
                  .configs = {{"verification", "true"}, {"internal.segment.bytes", "16384"}}});
    for (std::uint64_t at = 0; at < plan.clients; ++at) {
        ++clients.busy_producers;
        clients.ports.spawn.spawn(hold_receipts(clients, history, plan, random.next()));
    }
    --clients.busy_producers;
}

Task<void> check_receipts(Clients& clients, ReceiptHistory& history, ReceiptsPlan plan) {
    Holder self(clients, history, plan);
    // All faults have ended: whatever was acknowledged can be proven.
    while (!history.values().empty() && !co_await prove(self, history.values().rbegin()->first)) {
        co_await port::sleep_for(clients.ports.clock, kShortRetryPause);
    }
    merkle::Frontier tree(merkle::Hashing::kBlake3);
    Offset next;
    while (true) {
        const auto reply = co_await Wire::call(
            self.wire, kFetchFromLeader, fetch_request({.topic = self.topic}, next.value, 1 << 20));
        if (reply && !reply->message.responses.empty()) {
            const auto& data = reply->message.responses.at(0).partitions.at(0);
            if (data.error_code == ErrorCode::kNone) {
                next = hash_records(data.records.view(), next, history, tree);
                if (data.records.view().empty() && next.value >= data.high_watermark) break;
                continue;
            }
            self.wire.look_again();
        }
        co_await port::sleep_for(clients.ports.clock, kShortRetryPause);
    }
    history.check(tree);
    --clients.readings_missing;
}

}  // namespace dlog::simtest
