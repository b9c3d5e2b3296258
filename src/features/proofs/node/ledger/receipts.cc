#include "proofs/node/ledger/receipts.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/result.h"
#include "integrity/leaves/record_fields.h"
#include "merkle/receipt.h"
#include "metadata/records.h"
#include "node/core.h"
#include "node/log_replay.h"
#include "node/log_start.h"
#include "partition/decode_offload.h"
#include "proofs/node/ledger/checkpoints.h"
#include "record/reader.h"
#include "replicas/partition_owner.h"
#include "storage/aborted_transactions.h"

namespace dlog::ledger {

using port::Task;

namespace {

/// A larger value is omitted from the receipt, and the verifier must supply it.
constexpr std::size_t kValueBytesMax = 1 << 20;

struct Leaf {
    std::vector<std::uint8_t> encoding;  ///< In the format used in receipts.
    merkle::Hash hash{};
};

using Aborted = std::vector<storage::AbortedTransaction>;

/// Rejects records of open or aborted transactions, because a receipt for a record that no
/// read_committed consumer sees would be misleading.
Result<void> check_transaction(const record::BatchHeader& header, Offset offset,
                               const Aborted& aborted, bool is_stable) {
    if (!header.is_transactional() || header.is_control()) return {};
    const std::string record = "the record at offset " + std::to_string(offset.value);
    if (!is_stable) return unexpected(record + " belongs to a transaction that is still open");
    const auto is_its = [&](const storage::AbortedTransaction& one) {
        return one.producer_id == header.producer_id && one.first_offset <= offset &&
               offset < one.marker_offset;
    };
    if (std::ranges::none_of(aborted, is_its)) return {};
    return unexpected(record + " belongs to a transaction that was aborted");
}

/// Rejects metadata log records that hold secrets, because receipts are shared with third parties.
Result<void> check_secret(const partition::PartitionKey& partition, const record::Record& record) {
    if (partition.topic_id != replicas::kMetadataGroup.topic) return {};
    const auto known = metadata::decode_record(record.value.value_or(ByteView()));
    const bool is_secret = !known || std::holds_alternative<metadata::SecretRecord>(*known) ||
                           std::holds_alternative<metadata::LogKeyRecord>(*known) ||
                           std::holds_alternative<metadata::AdoptedKeyRecord>(*known) ||
                           std::holds_alternative<metadata::ScramCredentialRecord>(*known);
    if (!is_secret) return {};
    return unexpected("the record at offset " + std::to_string(record.offset.value) +
                      " holds a secret, which its receipt would reveal");
}

/// A record's position, and the state of the transactions around it.
struct Place {
    const partition::PartitionKey& partition;
    Offset offset;
    const Aborted& aborted;
    bool is_stable = false;
};

Result<Leaf> leaf_at(ByteView batches, const Place& place, record::ReaderScratch& scratch) {
    const Offset offset = place.offset;
    const auto gone = [&] {
        return unexpected("the record at offset " + std::to_string(offset.value) +
                          " has been deleted");
    };
    record::BatchSplitter splitter(batches);
    const auto batch = splitter.next();
    if (!batch || !*batch) return gone();
    auto reader = record::BatchReader::open((*batch)->bytes, scratch);
    if (!reader) return unexpected(std::string(record::error_text(reader.error())));
    DLOG_TRY(check_transaction(reader->header(), offset, place.aborted, place.is_stable));
    record::Record record;
    while (true) {
        const auto has_record = reader->next(record);
        if (!has_record) return unexpected(std::string(record::error_text(has_record.error())));
        if (!*has_record || record.offset > offset) return gone();
        if (record.offset == offset) break;
    }
    DLOG_TRY(check_secret(place.partition, record));
    const std::vector<merkle::HeaderFields> headers = leaves::header_fields(record.headers);
    const merkle::RecordFields fields =
        leaves::fields_of(record, reader->header().is_control(), headers);
    const bool with_value = record.value.value_or(ByteView()).size() <= kValueBytesMax;
    Leaf leaf{.encoding = merkle::encode_leaf(fields, with_value), .hash = merkle::leaf_of(fields)};
    // A receipt holds the encoding in base64.
    if (leaf.encoding.size() <= merkle::kReceiptBytesMax / 4 * 3) return leaf;
    return unexpected("the key and headers of the record at offset " +
                      std::to_string(offset.value) + " are too large for a receipt");
}

/// Returns the inclusion proof at `index`, after verifying it against the record's actual leaf.
Task<Result<std::vector<merkle::Hash>>> prove_leaf(LedgerPtr ledger, std::uint64_t index,
                                                   merkle::Hash leaf, merkle::TreeHead tree) {
    auto proof = co_await ledger->prove({index, index + 1}, tree);
    if (!proof) co_return proof;
    if (!merkle::verify_inclusion(merkle::Hashing::kBlake3, index, leaf, tree, *proof)) {
        co_return unexpected("the record at offset " + std::to_string(index) +
                             " is not the one that was signed: it was modified on this node");
    }
    co_return proof;
}

}  // namespace

Task<Result<std::string>> make_receipt(node::Core& core, LedgerPtr ledger, Offset offset,
                                       Instant deadline, partition::Offload offload) {
    partition::Partition& log = *ledger->log();
    if (ledger->hashing() != merkle::Hashing::kBlake3) {
        co_return unexpected(
            std::string("the checkpoint log has no receipts; read its tiles instead"));
    }
    if (offset >= log.log_end_offset()) {
        co_return unexpected("there is no record at offset " + std::to_string(offset.value) +
                             " yet: the next offset is " +
                             std::to_string(log.log_end_offset().value));
    }
    if (offset < node::visible_start(core, log)) {
        co_return unexpected("the record at offset " + std::to_string(offset.value) +
                             " has been deleted");
    }
    const auto index = static_cast<std::uint64_t>(offset.value);
    DLOG_CO_TRY(co_await ledger->reach(offset, deadline));
    const bool is_stable = offset < log.last_stable_offset();
    auto read = co_await log.read({.from = offset,
                                   .max_bytes = 1,
                                   .at_least_one = true,
                                   .isolation = is_stable ? partition::Isolation::kCommitted
                                                          : partition::Isolation::kUncommitted});
    if (!read) co_return unexpected(std::string(partition::error_name(read.error())));
    const Aborted aborted = std::move(read->aborted);
    DLOG_CO_TRY_ASSIGN(const Buffer bytes, co_await node::gather(core, *std::move(read)));
    const Place place{
        .partition = log.key(), .offset = offset, .aborted = aborted, .is_stable = is_stable};
    Result<Leaf> found;
    co_await partition::run_decoder(
        std::move(offload), &core.scratch, bytes.view(),
        [&](record::ReaderScratch& scratch) { found = leaf_at(bytes.view(), place, scratch); });
    DLOG_CO_TRY_ASSIGN(Leaf leaf, std::move(found));
    DLOG_CO_TRY_ASSIGN(const SignedHeadPtr signed_head,
                       co_await make_checkpoint(core, ledger, index + 1, deadline));
    auto proof = co_await prove_leaf(ledger, index, leaf.hash, signed_head->head);
    if (!proof) {
        // Corrupt hashes trigger a rebuild, after which a second attempt may succeed.
        const Offset end(static_cast<std::int64_t>(signed_head->head.size));
        DLOG_CO_TRY(co_await ledger->reach(end - 1, deadline));
        proof = co_await prove_leaf(ledger, index, leaf.hash, signed_head->head);
    }
    if (!proof) co_return unexpected(std::move(proof).error());
    const merkle::KeyChain& chain = *signed_head->chain;
    const merkle::Receipt receipt{
        .keys = signed_head->keys,
        .chain = chain.rotations().empty()
                     ? std::nullopt
                     : std::optional(chain.last(merkle::kReceiptKeyRotationsMax)),
        .leaf = std::move(leaf.encoding),
        .index = index,
        .proof = *std::move(proof),
        .checkpoint = signed_head->checkpoint};
    co_return receipt.to_text();
}

}  // namespace dlog::ledger
