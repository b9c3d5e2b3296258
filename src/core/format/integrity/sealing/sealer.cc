#include "integrity/sealing/sealer.h"

#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "integrity/sealing/sealed_value.h"
#include "record/batch.h"
#include "record/builder.h"

namespace dlog::sealing {

using record::Record;

namespace {

/// The size of the key cache, which takes a few MB.
constexpr std::size_t kKeysMax = 16'384;

/// The records of a batch, with the total size of their values.
struct Records {
    std::vector<Record> list;
    std::size_t value_bytes = 0;
};

record::Result<Records> read_records(ByteView batch, record::ReaderScratch& scratch) {
    DLOG_TRY_ASSIGN(record::BatchReader reader, record::BatchReader::open(batch, scratch));
    Records records;
    Record record;
    while (true) {
        DLOG_TRY_ASSIGN(const bool has_record, reader.next(record));
        if (!has_record) return records;
        records.value_bytes += record.value.value_or(ByteView()).size();
        records.list.push_back(record);
    }
}

record::Result<Buffer> rebuild(const record::BatchHeader& header, const Records& records) {
    std::optional<Timestamp> horizon;
    if (header.has_delete_horizon()) horizon = header.base_timestamp;
    return record::rebuild(header, records.list, horizon);
}

/// Derives a record's nonce from the batch's nonce and the record's index.
Sealer::Nonce nonce_of(Sealer::Nonce nonce, std::uint32_t index) {
    constexpr std::size_t kAt = sizeof(nonce) - sizeof(index);
    const auto random = load_little_endian<std::uint32_t>(nonce.data() + kAt);
    store_little_endian(nonce.data() + kAt, random ^ index);
    return nonce;
}

}  // namespace

Sealer::Sealer(std::shared_ptr<const Keyring> keyring) : keyring_(std::move(keyring)) {
    DLOG_ASSERT(keyring_ != nullptr && !keyring_->is_empty());
}

std::unique_ptr<Sealer> Sealer::lend() {
    return spare_ != nullptr ? std::move(spare_) : std::make_unique<Sealer>(keyring_);
}

void Sealer::take_back(std::unique_ptr<Sealer> lent) {
    if (lent->keyring_ == keyring_) spare_ = std::move(lent);
}

void Sealer::find_keys(std::span<const Record> records) {
    if (keys_.size() >= kKeysMax) keys_.clear();
    std::set<std::string_view> unknown;
    for (const Record& record : records) {
        if (!record.value || unknown.size() >= kKeysMax) continue;
        const std::string_view name = as_text(record.key.value_or(ByteView()));
        if (!keys_.contains(std::string(name))) unknown.insert(name);
    }
    std::vector<ByteView> names;
    for (const std::string_view name : unknown) names.push_back(as_bytes(name));
    const std::vector<NamedKey> found = keyring_->newest(names);
    for (std::size_t i = 0; i < names.size(); ++i) keys_.emplace(as_text(names[i]), found[i]);
}

const NamedKey& Sealer::newest(ByteView record_key) {
    const std::string name(as_text(record_key));
    if (const auto known = keys_.find(name); known != keys_.end()) return known->second;
    if (keys_.size() >= 2 * kKeysMax) keys_.clear();
    return keys_.emplace(name, keyring_->newest(record_key)).first->second;
}

std::expected<DataKey, NoKey> Sealer::find(KeyName name, ByteView record_key) {
    // Most values were encrypted with the newest key. The others use an erased key, or one from
    // another tree.
    const NamedKey& newest_key = newest(record_key);
    if (newest_key.name == name) return newest_key.key;
    return keyring_->find(name, record_key);
}

record::Result<Buffer> Sealer::seal(ByteView batch, Nonce nonce, record::ReaderScratch& scratch) {
    DLOG_TRY_ASSIGN(const record::BatchHeader header, record::read_batch_header(batch));
    DLOG_TRY_ASSIGN(Records records, read_records(batch, scratch));
    find_keys(records.list);
    std::vector<std::uint8_t> room(records.value_bytes + records.list.size() * kValueOverhead);
    MutableBytes left(room);
    std::uint32_t index = 0;
    for (Record& record : records.list) {
        const Nonce own_nonce = nonce_of(nonce, index++);
        if (!record.value) continue;
        const NamedKey& key = newest(record.key.value_or(ByteView()));
        const MutableBytes value = left.first(record.value->size() + kValueOverhead);
        left = left.subspan(value.size());
        write_value_head(key.name, own_nonce, value.data());
        cipher_.seal({.key = key.key, .nonce = own_nonce, .head = value.first(kValueHeadBytes)},
                     *record.value, value.subspan(kValueHeadBytes));
        record.value = value;
    }
    return rebuild(header, records);
}

std::expected<std::vector<Buffer>, Unreadable> Sealer::open(ByteView batches,
                                                            record::ReaderScratch& scratch) {
    std::vector<Buffer> opened;
    record::BatchSplitter splitter(batches);
    while (true) {
        const auto batch = splitter.next();
        if (!batch && batch.error() != record::Error::kTruncated) {
            return unexpected(Unreadable{});
        }
        if (!batch || !*batch) return opened;
        const record::BatchHeader& header = (*batch)->header;
        if (header.is_control() || header.record_count == 0) {
            opened.push_back(Buffer::copy_of((*batch)->bytes));
            continue;
        }
        DLOG_TRY_ASSIGN(Buffer plain, open_batch((*batch)->bytes, header, scratch));
        opened.push_back(std::move(plain));
    }
}

std::expected<Buffer, Unreadable> Sealer::open_batch(ByteView batch,
                                                     const record::BatchHeader& header,
                                                     record::ReaderScratch& scratch) {
    auto records = read_records(batch, scratch);
    if (!records) return unexpected(Unreadable{.offset = header.base_offset});
    find_keys(records->list);
    std::vector<std::uint8_t> room(records->value_bytes);
    MutableBytes left(room);
    for (Record& record : records->list) {
        if (!record.value) continue;
        const Opened value = open_value(record, left);
        if (!value) {
            return unexpected(Unreadable{.reason = value.error(), .offset = record.offset});
        }
        record.value = *value;
        if (*value) left = left.subspan((*value)->size());
    }
    auto plain = rebuild(header, *records);
    if (!plain) return unexpected(Unreadable{.offset = header.base_offset});
    return *std::move(plain);
}

Sealer::Opened Sealer::open_value(const Record& record, MutableBytes room) {
    using Reason = Unreadable::Reason;
    const auto value = read_sealed_value(*record.value);
    if (!value) return unexpected(Reason::kCorrupt);
    const auto key = find(value->key, record.key.value_or(ByteView()));
    if (!key && key.error() == NoKey::kUnknown) return unexpected(Reason::kUnknownKey);
    if (!key) return std::nullopt;
    const MutableBytes plain = room.first(value->plain_size());
    const digest::Cipher::Terms terms{.key = *key, .nonce = value->nonce, .head = value->head};
    if (!cipher_.open(terms, value->sealed, plain)) return unexpected(Reason::kCorrupt);
    return plain;
}

}  // namespace dlog::sealing
