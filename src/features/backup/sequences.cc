#include "backup/sequences.h"

#include <string>
#include <utility>

#include "base/assert.h"
#include "base/json_tree.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "record/builder.h"
#include "schema/sequence.h"
#include "schema/sequence_record.h"

namespace dlog::backup {

namespace {

/// The row has four scalar members.
constexpr std::size_t kSequenceRowBytesMax = 512;

std::optional<std::int64_t> last_value_in(const record::Record& record) {
    if (!record.key || as_text(*record.key) != schema::kSequenceKey || !record.value ||
        record.value->size() > kSequenceRowBytesMax) {
        return std::nullopt;
    }
    const auto row = parse_json(as_text(*record.value));
    const JsonValue* const found = row ? row->find("last_value") : nullptr;
    // The kind is not checked, because SQL writes large integers as JSON strings.
    return found ? parse_as<std::int64_t>(found->text) : std::nullopt;
}

}  // namespace

std::optional<SequenceScan> SequenceScan::of(const transfer::TopicDefinition& topic,
                                             Offset cut_end) {
    const std::string options = transfer::setting_of(topic, schema::kSequenceSetting);
    if (options.empty()) return std::nullopt;
    const auto sequence = schema::parse_sequence(options);
    if (!sequence || sequence->is_cycling) return std::nullopt;
    SequenceScan scan;
    scan.least_ = sequence->least;
    scan.most_ = sequence->most;
    scan.is_ascending_ = sequence->increment > 0;
    scan.cut_end_ = cut_end;
    return scan;
}

record::Result<void> SequenceScan::take(ByteView batches) {
    record::ReaderScratch scratch;
    for (record::BatchSplitter splitter(batches);;) {
        DLOG_TRY_ASSIGN(const auto batch, splitter.next());
        if (!batch) return {};
        if (batch->header.is_control()) continue;
        DLOG_TRY_ASSIGN(auto reader, record::BatchReader::open(batch->bytes, scratch));
        for (record::Record record;;) {
            DLOG_TRY_ASSIGN(const bool has_next, reader.next(record));
            if (!has_next) break;
            const auto value = last_value_in(record);
            if (!value) continue;
            if (record.offset >= cut_end_) {
                add_later(*value);
                continue;
            }
            // A transaction may be aborted or excluded, so its record supersedes no earlier one.
            if (!batch->header.is_transactional()) furthest_.reset();
            add(*value);
        }
    }
}

bool SequenceScan::add(std::int64_t value) {
    if (value < least_ || value > most_) return false;
    if (!furthest_ || (value > *furthest_) == is_ascending_) furthest_ = value;
    return true;
}

void SequenceScan::add_later(std::int64_t value) {
    if (add(value)) has_later_ = true;
}

std::optional<std::int64_t> SequenceScan::furthest() const {
    return has_later_ ? furthest_ : std::nullopt;
}

void SequenceScan::advance(Ending& ending, Timestamp time) const {
    const auto value = furthest();
    if (!value) return;
    record::BatchBuilder builder({});
    builder.append(time, as_bytes(schema::kSequenceKey),
                   as_bytes(schema::sequence_row_json(*value, /*is_called=*/true)));
    auto batch = builder.build();
    DLOG_ASSERT(batch.has_value());
    ending.append(*std::move(batch));
}

}  // namespace dlog::backup
