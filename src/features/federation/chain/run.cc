#include "federation/chain/run.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "codec/crc32c.h"
#include "record/builder.h"
#include "record/copy.h"
#include "record/validate.h"

namespace dlog::chain {

namespace {

/// One run rejects at most this many records.
constexpr std::size_t kRejectedMax = 1000;
/// A run ends once it has skipped or rejected this many uncompressed bytes, which bounds its cost.
constexpr std::int64_t kDroppedBytesMax = 8 << 20;
/// The contents of a larger rejected record are discarded.
constexpr std::int64_t kKeptRecordSizeMax = 32 << 20;
constexpr std::size_t kHalfHashBytes = sizeof(Hash) / 2;

std::unexpected<std::string> invalid_batch(record::Error error) {
    return unexpected("invalid record batch: " + std::string(record::error_text(error)));
}

std::int64_t record_size(const record::Record& record) {
    return kRecordOverhead + std::ssize(record.key.value_or(ByteView())) +
           std::ssize(record.value.value_or(ByteView())) + std::ssize(record.headers.bytes()) +
           kHeaderOverhead * record.headers.count();
}

std::vector<record::RecordHeader> headers_of(record::RecordHeaders headers) {
    std::vector<record::RecordHeader> all;
    while (headers.count() > 0) all.push_back(headers.next());
    return all;
}

struct BatchInspector final : record::RecordObserver {
    explicit BatchInspector(const Charter& rules) : charter(rules) {}

    void seen(std::int32_t /*index*/, const record::Record& record) override {
        size += record_size(record);
        if (violation.empty() && size <= kRunSizeMax) violation = find_violation(charter, record);
    }

    const Charter& charter;
    std::int64_t size = record::kBatchHeaderSize;
    std::string violation;
};

/// Validates one whole batch of a run, and returns its size.
Result<std::int64_t> inspect(ByteView batch, const Charter& charter,
                             record::ReaderScratch& scratch) {
    constexpr record::ProduceLimits kLimits{kRunSizeMax, kRunSizeMax};
    const auto checked = record::validate_for_produce(batch, kLimits, scratch.decompressor);
    if (!checked) return invalid_batch(checked.error());
    const record::BatchHeader& header = checked->header;
    if (header.base_offset != Offset{0} || header.leader_epoch != kNoEpoch ||
        header.producer_id != kNoProducer || header.max_timestamp != checked->max_timestamp ||
        (header.attributes & ~record::kCompressionMask) != 0) {
        return unexpected("a record batch is not in canonical form");
    }
    // A block that a node rejects would halt every member, so this is the node's own check.
    BatchInspector inspector(charter);
    const auto copied = record::validate_for_copy(batch, scratch, &inspector);
    if (!copied) return invalid_batch(copied.error());
    if (!inspector.violation.empty()) return unexpected(std::move(inspector.violation));
    return std::max(inspector.size, std::ssize(batch));
}

/// Copies a batch without its offset, leader epoch and producer.
Buffer canonical_copy(ByteView batch, const record::BatchHeader& header) {
    Buffer copy = Buffer::copy_of(batch);
    std::uint8_t* const bytes = copy.mutable_data();
    record::set_base_offset(copy.mutable_view(), Offset{0});
    record::set_leader_epoch(copy.mutable_view(), kNoEpoch);
    store_big_endian(bytes + record::kAttributesAt,
                     static_cast<std::uint16_t>(header.attributes & ~record::kTransactionalBit));
    store_big_endian(bytes + record::kProducerIdAt, kNoProducer.value);
    store_big_endian(bytes + record::kProducerEpochAt, record::kNoProducerEpoch.value);
    store_big_endian(bytes + record::kBaseSequenceAt, record::kNoSequence);
    store_big_endian(bytes + record::kCrcAt,
                     codec::crc32c(copy.view().subspan(record::kCrcCoversFrom)));
    return copy;
}

Result<OutboxPosition> position_after(ByteView batch, record::ReaderScratch& scratch) {
    auto reader = record::BatchReader::open(batch, scratch);
    if (!reader) return invalid_batch(reader.error());
    record::Record record;
    for (std::int32_t left = reader->header().record_count; left > 0; --left) {
        if (const auto read = reader->next(record); !read) return invalid_batch(read.error());
    }
    return OutboxPosition{record.offset.value + 1, fingerprint_of(record)};
}

}  // namespace

Hash RunHead::id() const {
    return hash_of(*this);
}

Buffer RunHead::signed_bytes(const std::string& chain_id) const {
    RunHead content = *this;
    content.signature = {};
    return encode(std::string("dlog run"), chain_id, content);
}

Hash fingerprint_of(const record::Record& record) {
    const auto digest_of = [](std::optional<ByteView> bytes) {
        return merkle::blake3(bytes.value_or(ByteView()));
    };
    Hash fingerprint = hash_of(record.offset.value, record.timestamp.ms, digest_of(record.key));
    const Hash rest = hash_of(digest_of(record.value), digest_of(record.headers.bytes()));
    std::copy_n(rest.begin(), kHalfHashBytes, fingerprint.begin() + kHalfHashBytes);
    return fingerprint;
}

bool has_fingerprint(const record::Record& record, const Hash& fingerprint) {
    const Hash own = fingerprint_of(record);
    return std::equal(own.begin(), record.value ? own.end() : own.begin() + kHalfHashBytes,
                      fingerprint.begin());
}

std::string find_violation(const Charter& charter, const record::Record& record) {
    // Some clients fail on such records, and an agreed record can never be removed.
    if (record.timestamp < kNoTimestamp || record.timestamp.ms > kTimeMsMax) {
        return "the record's timestamp is not between the years 1970 and 9999";
    }
    for (record::RecordHeaders headers = record.headers; headers.count() > 0;) {
        if (!is_utf8(as_text(headers.next().key))) return "a header's name is not UTF-8";
    }
    if (!charter.rule) return {};
    std::uint64_t steps = 0;
    const auto holds = charter.rule->test(record, 0, steps);
    if (holds && *holds) return {};
    return "the record violates the rule " + charter.rule->text() +
           (holds ? "" : ": " + holds.error());
}

Buffer concatenate(const std::vector<Buffer>& parts) {
    std::size_t size = 0;
    for (const Buffer& part : parts) size += part.size();
    if (size == 0) return {};
    Buffer all = Buffer::allocate(size);
    std::uint8_t* at = all.mutable_data();
    for (const Buffer& part : parts) at = std::ranges::copy(part.view(), at).out;
    return all;
}

Result<void> verify_run(const Run& run, const Charter& charter, const std::string& chain_id,
                        record::ReaderScratch& scratch) {
    const RunHead& head = run.head;
    DLOG_ASSERT(head.charter == charter.hash);
    const auto member = charter.members.find(head.member);
    if (member == charter.members.end() ||
        !cometbft::verifies(member->second.key, head.signed_bytes(chain_id).view(),
                            head.signature)) {
        return unexpected("a run is not signed by a member");
    }
    if (head.size > kRunSizeMax || std::ssize(run.batches) > head.size ||
        merkle::blake3(run.batches.view()) != head.digest) {
        return unexpected("a run is too large, or does not match its digest");
    }
    std::int64_t record_count = 0;
    std::int64_t size = 0;
    for (record::BatchSplitter batches(run.batches.view()); size <= head.size;) {
        const auto batch = batches.next();
        if (!batch) return invalid_batch(batch.error());
        if (!*batch) break;
        DLOG_TRY_ASSIGN(const std::int64_t batch_size, inspect((*batch)->bytes, charter, scratch));
        size += batch_size;
        record_count += (*batch)->header.record_count;
    }
    if (size != head.size || record_count != head.record_count) {
        return unexpected("a run misstates its size or its number of records");
    }
    return {};
}

bool RunBuilder::has_skipped(Offset first, Offset end) const {
    return skipped_ != nullptr && skipped_->lower_bound(first) != skipped_->lower_bound(end);
}

Result<bool> RunBuilder::add(ByteView batch, Offset from) {
    if (dropped_bytes_ > kDroppedBytesMax) return false;
    const auto header = record::read_batch_header(batch);
    if (!header) return invalid_batch(header.error());
    if (header->base_offset < from || has_skipped(header->base_offset, header->next_offset())) {
        return add_records(batch, from);
    }
    Buffer copy = canonical_copy(batch, *header);
    const auto size = inspect(copy.view(), *charter_, scratch_);
    if (!size || *size > kRunSizeMax) return add_records(batch, from);
    if (head_.size + *size > kRunSizeMax) return false;
    DLOG_TRY_ASSIGN(head_.outbox, position_after(batch, scratch_));
    head_.size += *size;
    head_.record_count += header->record_count;
    batches_.push_back(std::move(copy));
    return true;
}

/// Builds an uncompressed batch of the valid records.
Result<bool> RunBuilder::add_records(ByteView batch, Offset from) {
    auto reader = record::BatchReader::open(batch, scratch_);
    if (!reader) return invalid_batch(reader.error());
    record::BatchBuilder builder({});
    constexpr std::int64_t kHeaderSize = record::kBatchHeaderSize;
    std::int64_t size = kHeaderSize;
    bool is_full = false;
    for (record::Record record;;) {
        const auto has_record = reader->next(record);
        if (!has_record) return invalid_batch(has_record.error());
        if (!*has_record) break;
        if (record.offset < from) continue;
        is_full = rejected_.size() == kRejectedMax || dropped_bytes_ > kDroppedBytesMax;
        if (is_full) break;
        if (has_skipped(record.offset, record.offset + 1) &&
            has_fingerprint(record, skipped_->at(record.offset))) {
            dropped_bytes_ += record_size(record);
            head_.outbox = {record.offset.value + 1, fingerprint_of(record)};
            continue;
        }
        std::string reason = kHeaderSize + record_size(record) > kRunSizeMax
                                 ? "the record is larger than 4 MiB"
                                 : find_violation(*charter_, record);
        is_full = reason.empty() && head_.size + size + record_size(record) > kRunSizeMax;
        if (is_full) break;
        head_.outbox = {record.offset.value + 1, fingerprint_of(record)};
        if (reason.empty()) {
            builder.append(record.timestamp, record.key, record.value, headers_of(record.headers));
            size += record_size(record);
        } else {
            DLOG_TRY(reject(record, head_.outbox.last_record, std::move(reason)));
        }
    }
    if (builder.record_count() == 0) return !is_full;
    head_.record_count += builder.record_count();
    auto built = builder.build();
    if (!built) return invalid_batch(built.error());
    // The other members must compute the same size, and accept the batch.
    DLOG_TRY_ASSIGN(size, inspect(built->view(), *charter_, scratch_));
    head_.size += size;
    DLOG_ASSERT(head_.size <= kRunSizeMax, head_.size);
    batches_.push_back(*std::move(built));
    return !is_full;
}

Result<void> RunBuilder::reject(const record::Record& record, const Hash& fingerprint,
                                std::string reason) {
    // The topic must accept the batch, or this record would block the outbox forever.
    const bool is_kept = record_size(record) <= kKeptRecordSizeMax;
    if (!is_kept) reason += ", and too large to keep";
    const record::Record kept = is_kept ? record : record::Record();
    const std::string offset = std::to_string(record.offset.value);
    const std::string fingerprint_text = hex(fingerprint);
    std::vector<record::RecordHeader> headers = headers_of(kept.headers);
    std::erase_if(headers, [](const auto& header) { return !is_utf8(as_text(header.key)); });
    headers.push_back({as_bytes("dlog-error"), as_bytes(reason)});
    headers.push_back({as_bytes("dlog-offset"), as_bytes(offset)});
    headers.push_back({as_bytes("dlog-fingerprint"), as_bytes(fingerprint_text)});
    record::BatchBuilder builder({.compression = codec::Compression::kZstd, .level = {}});
    builder.append(std::clamp(record.timestamp, kNoTimestamp, Timestamp{kTimeMsMax}), kept.key,
                   kept.value, headers);
    auto batch = builder.build();
    if (!batch) return invalid_batch(batch.error());
    dropped_bytes_ += record_size(record);
    rejected_.push_back({record.offset, fingerprint, std::move(reason), *std::move(batch)});
    return {};
}

std::optional<std::pair<Offset, Hash>> RunBuilder::origin_of(const record::Record& rejected) {
    const std::vector<record::RecordHeader> headers = headers_of(rejected.headers);
    if (headers.size() < 2) return std::nullopt;
    const auto offset =
        parse_as<std::int64_t>(as_text(headers.end()[-2].value.value_or(ByteView())));
    const auto fingerprint =
        cometbft::from_hex<Hash>(as_text(headers.back().value.value_or(ByteView())));
    if (!offset || !fingerprint) return std::nullopt;
    return std::pair(Offset(*offset), *fingerprint);
}

Run RunBuilder::finish() const {
    DLOG_ASSERT(!is_empty());
    Run run{head_, concatenate(batches_)};
    run.head.charter = charter_->hash;
    run.head.digest = merkle::blake3(run.batches.view());
    return run;
}

}  // namespace dlog::chain
