#include "merkle/receipt.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "base/time_text.h"
#include "crypto/digest/base64.h"
#include "merkle/lines.h"

namespace dlog::merkle {

namespace {

constexpr std::string_view kProofLine = "c2sp.org/tlog-proof@v1";
constexpr std::string_view kExtra = "extra";
constexpr std::string_view kIndex = "index";
/// The first line of a receipt's `extra` field. It is followed by the keys, one per line, an empty
/// line, and the encoded record.
constexpr std::string_view kReceiptLine = "dlog receipt 1";
/// In receipt version 2, the next line holds `chain` and the key chain's text in base64.
constexpr std::string_view kReceiptWithChainLine = "dlog receipt 2";
constexpr std::string_view kChain = "chain";

Result<KeyChain> read_chain(std::string_view base64) {
    const auto bytes = digest::from_base64(base64);
    if (!bytes) return malformed("the receipt's key chain is not base64");
    DLOG_TRY_ASSIGN(KeyChain chain, KeyChain::parse(as_text(*bytes)));
    const std::size_t changes = chain.rotations().size();
    if (changes == 0 || changes > kReceiptKeyRotationsMax) {
        return malformed("the receipt's key chain has " + std::to_string(changes) +
                         " rotations instead of 1 to " + std::to_string(kReceiptKeyRotationsMax));
    }
    return chain;
}

Result<void> read_extra(Receipt& receipt, std::string_view text) {
    const auto first = take_line(text);
    if (first == kReceiptWithChainLine) {
        const auto second = take_line(text);
        const auto chain = second ? field_in(*second, kChain) : std::nullopt;
        if (!chain) return malformed("the receipt's key chain is missing");
        DLOG_TRY_ASSIGN(receipt.chain, read_chain(*chain));
    } else if (first != kReceiptLine) {
        return malformed("the proof is not a DLog receipt: its extra data does not start with \"" +
                         std::string(kReceiptLine) + "\" or \"" +
                         std::string(kReceiptWithChainLine) + '"');
    }
    while (const auto line = take_line(text)) {
        if (line->empty()) {
            receipt.leaf.assign(text.begin(), text.end());
            return {};
        }
        if (receipt.keys.size() == kReceiptKeysMax) {
            return malformed("the receipt has more than " + std::to_string(kReceiptKeysMax) +
                             " keys");
        }
        DLOG_TRY_ASSIGN(VerifierKey key, VerifierKey::parse(*line));
        receipt.keys.push_back(std::move(key));
    }
    return malformed("the receipt's extra data is truncated in its keys");
}

bool are_same(const std::optional<ByteView>& left, const std::optional<ByteView>& right) {
    return left.has_value() == right.has_value() && (!left || std::ranges::equal(*left, *right));
}

bool are_same(const HeaderFields& left, const HeaderFields& right) {
    return std::ranges::equal(left.key, right.key) && are_same(left.value, right.value);
}

/// If `trust` has no log key, adds the receipt's own keys, including witnesses. The two sources are
/// never mixed: a witness that only the receipt names says nothing about a log with a trusted key.
void complete(Trust& trust, const Receipt& receipt) {
    if (!trust.logs.empty()) return;
    const bool has_witnesses = !trust.witnesses.empty() || trust.witnesses_min > 0;
    for (const VerifierKey& key : receipt.keys) {
        if (key.kind() == KeyKind::kLog) trust.logs.push_back(key);
        if (key.kind() == KeyKind::kWitness && !has_witnesses) trust.witnesses.push_back(key);
    }
}

Result<void> fill_in(LeafContent& content, std::optional<ByteView> missing_value) {
    if (!content.missing_value_bytes) return {};
    const std::uint32_t bytes = *content.missing_value_bytes;
    if (!missing_value) {
        return malformed("the receipt leaves out the record's value of " + std::to_string(bytes) +
                         " bytes, which is needed to check it");
    }
    if (missing_value->size() != bytes) {
        return forged("the record's value has " + std::to_string(bytes) +
                      " bytes, but the supplied one has " + std::to_string(missing_value->size()));
    }
    content.record.value = missing_value;
    content.missing_value_bytes.reset();
    return {};
}

}  // namespace

std::string Receipt::to_text() const {
    std::string extra = std::string(chain ? kReceiptWithChainLine : kReceiptLine) + '\n';
    if (chain) {
        extra += std::string(kChain) + ' ' + digest::to_base64(as_bytes(chain->text())) + '\n';
    }
    for (const VerifierKey& key : keys) extra += key.text() + '\n';
    extra += '\n';
    extra += as_text(leaf);
    std::string text = std::string(kProofLine) + '\n' + std::string(kExtra) + ' ' +
                       digest::to_base64(as_bytes(extra)) + '\n' + std::string(kIndex) + ' ' +
                       std::to_string(index) + '\n';
    for (const Hash& hash : proof) text += text_of(hash) + '\n';
    return text + '\n' + checkpoint;
}

Result<Receipt> parse_receipt(std::string_view text) {
    if (text.size() > kReceiptBytesMax) {
        return malformed("the receipt has more than " + std::to_string(kReceiptBytesMax >> 20) +
                         " MiB");
    }
    if (take_line(text) != kProofLine) {
        return malformed("a receipt begins with the line \"" + std::string(kProofLine) + '"');
    }
    Receipt receipt;
    const auto second = take_line(text);
    const auto extra = second ? field_in(*second, kExtra) : std::nullopt;
    if (!extra) return malformed("the receipt's second line does not hold its record");
    const auto bytes = digest::from_base64(*extra);
    if (!bytes) return malformed("the receipt's second line is not base64");
    DLOG_TRY(read_extra(receipt, as_text(*bytes)));

    const auto third = take_line(text);
    const auto place = third ? field_in(*third, kIndex) : std::nullopt;
    const auto index = place ? number_in(*place) : std::nullopt;
    if (!index || *index >= kLeavesMax) {
        return malformed("the receipt's third line is not \"index\" and a leaf's number");
    }
    receipt.index = *index;
    DLOG_TRY_ASSIGN(receipt.proof, take_proof(text));
    receipt.checkpoint = text;
    return receipt;
}

Result<ProvenRecord> verify_receipt(const Receipt& receipt, Trust trust,
                                    std::optional<ByteView> missing_value) {
    const bool is_key_pinned =
        !trust.logs.empty() || !trust.retired.empty() || !trust.ml_dsa.empty();
    if (receipt.chain) trust_successors(trust, *receipt.chain);
    complete(trust, receipt);
    if (trust.logs.empty()) return untrusted("no log key was given, and the receipt names none");
    DLOG_TRY_ASSIGN(SignedCheckpoint log, open_checkpoint(receipt.checkpoint, trust));
    if (log.checkpoint.hashing != Hashing::kBlake3) {
        return malformed("the log " + printable(log.checkpoint.origin) +
                         " is not a log of records");
    }
    DLOG_TRY_ASSIGN(LeafContent content, decode_leaf(receipt.leaf));
    DLOG_TRY(fill_in(content, missing_value));
    DLOG_TRY(verify_inclusion(log.checkpoint.hashing, receipt.index, leaf_of(content.record),
                              log.checkpoint.tree, receipt.proof));
    return ProvenRecord{
        .content = std::move(content), .log = std::move(log), .is_key_pinned = is_key_pinned};
}

Result<void> expect_file(const RecordFields& record, const Hash& file) {
    if (record.is_control || !record.value || record.value->size() != file.size()) {
        return malformed("the receipt is for a record that is not a file hash");
    }
    if (!std::ranges::equal(*record.value, file)) {
        return forged("the receipt is for another file: the hashes differ");
    }
    return {};
}

Result<void> expect_record(const RecordFields& proven, const RecordFields& record) {
    const auto differs = [](std::string_view field) {
        return forged("the receipt is for another record: the " + std::string(field) + " differs");
    };
    if (proven.is_control != record.is_control) return differs("kind");
    if (proven.offset != record.offset) return differs("offset");
    if (proven.timestamp != record.timestamp) return differs("timestamp");
    if (!are_same(proven.key, record.key)) return differs("key");
    const auto same_header = [](const HeaderFields& left, const HeaderFields& right) {
        return are_same(left, right);
    };
    if (!std::ranges::equal(proven.headers, record.headers, same_header)) {
        return differs("list of headers");
    }
    if (!are_same(proven.value, record.value)) return differs("value");
    return {};
}

std::string describe(const ProvenRecord& proven) {
    const RecordFields& record = proven.content.record;
    const Checkpoint& log = proven.log.checkpoint;
    std::string text = "the record at offset " + std::to_string(record.offset.value) + " of " +
                       utc_text(record.timestamp) + " is in the log " + printable(log.origin);
    if (log.time) text += ", as of " + utc_text(*log.time);
    text += "; signed by " + printable(proven.log.log_key.text());
    if (!proven.log.witnesses.empty()) {
        const std::size_t count = proven.log.witnesses.size();
        text += " with " + std::to_string(count) + (count == 1 ? " witness" : " witnesses");
    }
    if (!proven.is_key_pinned) text += "; the key is the receipt's own: compare it with the log's";
    return text;
}

}  // namespace dlog::merkle
