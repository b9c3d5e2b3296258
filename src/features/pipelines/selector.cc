#include "pipelines/selector.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::pipelines {

namespace {

constexpr std::size_t kSliceBytesMax = 1 << 20;
/// Charged for each record, so that the limit above also bounds their number.
constexpr std::size_t kRecordOverheadBytes = 100;
/// About 10 ms.
constexpr std::uint64_t kSliceStepsMax = 1'000'000;

/// The decoder marks a null by a null `data()`.
std::string_view decoder_text(const std::optional<ByteView>& part) {
    if (!part) return {};
    return part->empty() ? std::string_view("") : as_text(*part);
}

std::optional<ByteView> decoder_part(std::string_view text) {
    return text.data() == nullptr ? std::nullopt : std::optional(as_bytes(text));
}

std::size_t payload_bytes(const record::Record& record) {
    return record.key.value_or(ByteView()).size() + record.value.value_or(ByteView()).size() +
           record.headers.bytes().size();
}

void keep_record(record::Record record, Slice& slice) {
    std::string& bytes = slice.bytes.emplace_back();
    bytes.reserve(payload_bytes(record));
    const auto copy = [&bytes](ByteView part) {
        bytes.append(as_text(part));
        return as_bytes(bytes).last(part.size());
    };
    if (record.key) record.key = copy(*record.key);
    if (record.value) record.value = copy(*record.value);
    record.headers = {copy(record.headers.bytes()), record.headers.count()};
    slice.records.push_back(record);
}

}  // namespace

Selector::Selector(std::optional<rules::RecordRule> rule, const Plan& plan)
    : rule_(std::move(rule)),
      keeps_decoded_(!plan.pipeline.webhook.empty()),
      has_columns_(!plan.columns.empty()),
      options_{.cdc = plan.cdc} {
    if (rule_ || keeps_decoded_) decoder_.emplace(nullptr, options_);
}

std::expected<Selector, std::string> Selector::of(const Plan& plan) {
    if (plan.pipeline.rule.empty()) return Selector(std::nullopt, plan);
    auto rule = rules::RecordRule::compile_condition(plan.pipeline.rule, plan.columns);
    if (!rule) return unexpected("the rule is invalid: " + rule.error());
    return Selector(*std::move(rule), plan);
}

void Selector::start(const client::Fetched& fetched) {
    DLOG_ASSERT(pending_ == nullptr);
    fetched_ = &fetched;
    are_schemas_current_ = false;
    if (cursor_) {
        cursor_->restart(fetched);
    } else {
        cursor_.emplace(fetched);
    }
}

void Selector::set_schemas(decoding::TopicSchemasPtr schemas, bool are_current) {
    are_schemas_current_ = are_current;
    if (std::exchange(schemas_, schemas) == schemas) return;
    decoder_.emplace(schemas_, options_);
    if (!rule_ || has_columns_) return;
    // As in a topic's own rules, the columns are then those that SQL derives from the schema.
    std::vector<schema::Column> columns;
    if (schemas != nullptr && schemas->value.exists()) {
        const serde::Codec& codec = schemas->value.latest().codec;
        if (codec.messages().size() <= 1) columns = codec.columns();
    }
    if (auto typed = rules::RecordRule::compile_condition(rule_->text(), columns)) rule_ = *typed;
}

bool Selector::add(const record::Record& stored, Slice& slice, std::uint64_t& steps) {
    record::Record decoded = stored;
    std::string_view misfit;
    if (decoder_) {
        const std::size_t work_before = decoder_->work_bytes();
        const decoding::DecodedRecord parts =
            decoder_->decode(decoder_text(stored.key), decoder_text(stored.value));
        if (parts.has_unknown_id && !are_schemas_current_) return false;
        // A change event with an error is decoded to a partial row, which would look valid.
        if (options_.cdc != nullptr) misfit = parts.error;
        if (misfit.empty()) {
            decoded.key = decoder_part(parts.key);
            decoded.value = decoder_part(parts.value);
        }
        steps +=
            (payload_bytes(decoded) + decoder_->work_bytes() - work_before) / cel::kBytesPerStep;
    }
    auto matches = rule_ ? rule_->test(decoded, fetched_->partition, steps) : true;
    if (rule_ && !misfit.empty()) matches = unexpected(std::string(misfit));
    if (!matches) {
        if (slice.failed.empty()) slice.first_error = std::move(matches).error();
        slice.failed.push_back(stored.offset);
    } else if (*matches) {
        keep_record(keeps_decoded_ ? decoded : stored, slice);
    }
    return true;
}

client::Result<Slice> Selector::next() {
    Slice slice;
    std::size_t bytes = 0;
    std::uint64_t steps = 0;
    while (true) {
        if (pending_ == nullptr) {
            DLOG_TRY_ASSIGN(pending_, cursor_->next());
        }
        slice.is_last = pending_ == nullptr;
        slice.next_offset = slice.is_last ? fetched_->next_offset : pending_->offset;
        if (slice.is_last || bytes >= kSliceBytesMax || steps >= kSliceStepsMax) return slice;
        slice.needs_schemas = !add(*pending_, slice, steps);
        if (slice.needs_schemas) return slice;
        bytes += kRecordOverheadBytes + payload_bytes(*std::exchange(pending_, nullptr));
    }
}

}  // namespace dlog::pipelines
