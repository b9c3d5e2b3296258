#include "mirror/fingerprints.h"

#include <functional>
#include <string_view>

#include "base/result.h"
#include "record/batch.h"

namespace dlog::mirror {

namespace {

std::uint64_t hash_of(const std::optional<ByteView>& bytes) {
    return bytes ? std::hash<std::string_view>()(as_text(*bytes)) : 0;
}

/// The key of a marker holds its outcome.
std::uint64_t hash_of(const record::BatchHeader& header, const record::Record& record) {
    std::uint64_t hash = mix_bits(static_cast<std::uint64_t>(header.producer_id.value));
    hash = mix_bits(hash ^ hash_of(record.key));
    if (header.is_control()) return hash;
    hash = mix_bits(hash ^ static_cast<std::uint64_t>(record.timestamp.ms));
    hash = mix_bits(hash ^ hash_of(record.value));
    return mix_bits(hash ^ hash_of(record.headers.bytes()));
}

}  // namespace

record::Result<void> add_fingerprints(Fingerprints& all, ByteView batch, Offset from, Offset to,
                                      record::ReaderScratch& scratch) {
    DLOG_TRY_ASSIGN(record::BatchReader reader, record::BatchReader::open(batch, scratch));
    for (record::Record record;;) {
        DLOG_TRY_ASSIGN(const bool has_record, reader.next(record));
        if (!has_record || record.offset >= to) return {};
        if (record.offset < from) continue;
        all.push_back({.offset = record.offset,
                       .hash = hash_of(reader.header(), record),
                       .is_marker = reader.header().is_control()});
    }
}

void Agreement::merge(Fingerprints& one, Fingerprints& other) {
    while (!difference && !one.empty() && !other.empty()) {
        const Fingerprint first = one.front();
        const Fingerprint second = other.front();
        if (first.offset <= second.offset) one.pop_front();
        if (second.offset <= first.offset) other.pop_front();
        if (first.offset != second.offset) {
            has_leftovers = true;
        } else if (first.hash != second.hash || first.is_marker != second.is_marker) {
            difference = first.offset;
        } else if (!first.is_marker || (end && !has_leftovers)) {
            end = first.offset + 1;
            has_leftovers = false;
        }
    }
}

}  // namespace dlog::mirror
