#include "dlog/proof.h"

#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "client/proofs.h"
#include "merkle/blake3.h"
#include "merkle/receipt.h"
#include "sdk/convert.h"
#include "sdk/core.h"
#include "sdk/log_check.h"
#include "sdk/outcome.h"

namespace dlog {

namespace {

/// The topic that `notarize` writes to.
constexpr std::string_view kNotary = "notary";

Error no_proof(std::string_view reason) {
    return sdk::error_of(ErrorKind::kCorrupt, reason);
}

/// Marks a verification failure as not retriable, because a retry cannot fix it.
template <class T>
Result<T> without_retry(Result<T> checked) {
    if (!checked && checked.error().kind == ErrorKind::kCorrupt) {
        checked.error().is_retriable = false;
    }
    return checked;
}

/// Returns an empty trust set if `key` is empty.
Result<merkle::Trust> trust_in(std::string_view key) {
    if (key.empty()) return merkle::Trust();
    auto trust = merkle::parse_trust(key);
    if (trust) return *std::move(trust);
    return std::unexpected(sdk::error_of(ErrorKind::kBadRequest, trust.error().reason));
}

/// `proven` has views into the receipt.
struct CheckedReceipt {
    std::unique_ptr<merkle::Receipt> receipt;
    merkle::ProvenRecord proven;

    static Result<CheckedReceipt> of(std::string_view text, const merkle::Trust& trust) {
        auto parsed = merkle::parse_receipt(text);
        if (!parsed) return std::unexpected(no_proof(parsed.error().reason));
        auto receipt = std::make_unique<merkle::Receipt>(*std::move(parsed));
        auto proven = merkle::verify_receipt(*receipt, trust);
        if (!proven) return std::unexpected(no_proof(proven.error().reason));
        return CheckedReceipt{std::move(receipt), *std::move(proven)};
    }
};

ProvenRecord public_record(const merkle::ProvenRecord& proven) {
    const merkle::RecordFields& record = proven.content.record;
    const merkle::Checkpoint& log = proven.log.checkpoint;
    return ProvenRecord{.log = log.origin,
                        .key_of_log = proven.log.log_key.text(),
                        .offset = record.offset.value,
                        .time = TimePoint{record.timestamp.ms},
                        .signed_at = TimePoint{log.time.value_or(kNoTimestamp).ms},
                        .key = std::string(as_text(record.key.value_or(ByteView()))),
                        .value = std::string(as_text(record.value.value_or(ByteView())))};
}

port::Task<client::Result<void>> require_one_partition(client::Cluster* cluster, std::string topic,
                                                       Instant deadline) {
    cluster->forget_topic(topic);  // It may have grown.
    DLOG_CO_TRY_ASSIGN(const auto info, co_await cluster->shape_of(topic, deadline));
    if (info->partitions.size() == 1) co_return {};
    std::string detail = topic + " has " + std::to_string(info->partitions.size()) +
                         " partitions; verify each with the option .partition";
    co_return client::refused(std::move(detail));
}

}  // namespace

Result<Receipt> Client::prove(std::string_view topic, std::int32_t partition, std::int64_t offset) {
    Receipt receipt{.topic = std::string(topic), .partition = partition, .offset = offset};
    DLOG_TRY_ASSIGN(receipt.text, core_->call<std::string>([&](client::Cluster& cluster,
                                                               Instant deadline) {
        return client::prove_record(cluster, receipt.topic, partition, Offset{offset}, deadline);
    }));
    return receipt;
}

Result<Receipt> Client::write_with_proof(const ProducerRecord& record) {
    if (core_->is_own_thread()) {
        return std::unexpected(
            sdk::error_of(ErrorKind::kWouldBlock, "cannot block on the client's own thread"));
    }
    DLOG_TRY_ASSIGN(Producer writer, producer({.linger = TimeSpan{}, .may_create_topics = false}));
    sdk::Outcome outcome;
    DLOG_TRY(writer.send(record, outcome));
    DLOG_TRY_ASSIGN(const Delivery written, outcome.wait());
    return prove(record.topic, written.partition, written.offset);
}

Result<Receipt> Client::notarize(Bytes hash) {
    if (hash.size() != sizeof(merkle::Hash)) {
        return std::unexpected(
            sdk::error_of(ErrorKind::kBadRequest, "notarize: the hash must have 32 bytes"));
    }
    DLOG_TRY(core_->call<bool>([](client::Cluster& cluster, Instant deadline) {
        return client::make_notary(cluster, std::string(kNotary), deadline);
    }));
    return write_with_proof({.topic = kNotary, .value = hash});
}

Result<ProvenRecord> Client::verify_record(const Receipt& receipt, std::string_view key,
                                           std::string_view first_name) {
    DLOG_TRY_ASSIGN(const merkle::Trust trust, trust_in(key));
    DLOG_TRY_ASSIGN(const CheckedReceipt checked, CheckedReceipt::of(receipt.text, trust));
    const merkle::ProvenRecord& proven = checked.proven;
    if (proven.content.record.offset.value != receipt.offset) {
        return std::unexpected(no_proof("the receipt is for the record at offset " +
                                        std::to_string(proven.content.record.offset.value)));
    }
    const sdk::LogPart part{.topic = receipt.topic,
                            .partition = receipt.partition,
                            .first = {},
                            .first_name = std::string(first_name)};
    DLOG_TRY(without_retry(core_->call<void>([&](client::Cluster& cluster, Instant deadline) {
        return sdk::check_record(cluster, part, &proven, trust, deadline);
    })));
    return public_record(proven);
}

Result<VerifiedLog> Client::verify_log(std::string_view topic, std::int64_t start, std::int64_t end,
                                       VerifyLogOptions options) {
    DLOG_TRY_ASSIGN(merkle::Trust trust, trust_in(options.key));
    if (start < 0) {
        return std::unexpected(
            sdk::error_of(ErrorKind::kBadRequest, "verify_log: the start offset is negative"));
    }
    if (options.partition < 0) {
        DLOG_TRY(core_->call<void>([&](client::Cluster& cluster, Instant deadline) {
            return require_one_partition(&cluster, std::string(topic), deadline);
        }));
        options.partition = 0;
    }
    const sdk::LogPart part{.topic = std::string(topic),
                            .partition = options.partition,
                            .first = Offset{start},
                            .end = end < 0 ? kNoOffset : Offset{end},
                            .first_name = std::string(options.first_name)};
    DLOG_TRY_ASSIGN(
        const sdk::CheckedLog checked,
        without_retry(core_->call<sdk::CheckedLog>([&](client::Cluster& cluster, Instant) {
            return sdk::check_log(cluster, part, std::move(trust));
        })));
    const merkle::Checkpoint& log = checked.log.checkpoint;
    return VerifiedLog{.log = log.origin,
                       .key_of_log = checked.log.log_key.text(),
                       .size = static_cast<std::int64_t>(log.tree.size),
                       .signed_at = TimePoint{log.time.value_or(kNoTimestamp).ms},
                       .records = checked.records,
                       .missing = checked.missing};
}

std::array<std::uint8_t, 32> blake3(Bytes bytes) {
    return merkle::blake3(as_bytes(bytes.text()));
}

Result<ProvenRecord> verify(std::string_view receipt, std::string_view key) {
    DLOG_TRY_ASSIGN(const merkle::Trust trust, trust_in(key));
    DLOG_TRY_ASSIGN(const CheckedReceipt checked, CheckedReceipt::of(receipt, trust));
    return public_record(checked.proven);
}

}  // namespace dlog
