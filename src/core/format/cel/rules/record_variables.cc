#include "cel/rules/record_variables.h"

#include <algorithm>

namespace dlog::rules {

namespace {

cel::Value text_value(std::optional<ByteView> bytes, cel::Evaluation& evaluation) {
    if (!bytes) return {};
    if (!evaluation.charge(bytes->size() / 2)) return cel::exhausted();
    return cel::Value::string_or_bytes(as_text(*bytes));
}

/// Of headers with the same name the last counts, as in SQL and in Kafka's `lastHeader`.
cel::Value headers_value(record::RecordHeaders headers, cel::Evaluation& evaluation) {
    if (!evaluation.charge(8 * std::uint64_t{headers.count()})) return cel::exhausted();
    const std::span<cel::Value> entries =
        evaluation.allocate<cel::Value>(2 * std::size_t{headers.count()});
    std::size_t size = 0;
    while (headers.count() > 0) {
        const record::RecordHeader header = headers.next();
        const cel::Value name = text_value(header.key, evaluation);
        if (!evaluation.charge_bytes(size * (1 + header.key.size() / 16))) return cel::exhausted();
        std::size_t at = 0;
        while (at < size && entries[at].text() != name.text()) at += 2;
        size = std::max(size, at + 2);
        entries[at] = name;
        entries[at + 1] = text_value(header.value, evaluation);
    }
    return evaluation.is_exhausted() ? cel::exhausted() : cel::Value::map(entries.first(size));
}

}  // namespace

cel::Value RecordVariables::get(std::size_t index, cel::Evaluation& evaluation) const {
    if (index == kKey) return text_value(record_.key, evaluation);
    if (index == kHeaders) return headers_value(record_.headers, evaluation);
    if (index == kTimestamp) return cel::Value::timestamp_of_ms(record_.timestamp.ms);
    if (index == kPartition) return cel::Value::integer(partition_);
    if (!record_.value) return {};
    const std::string_view text = as_text(*record_.value);
    if (index == kRaw) return cel::Value::bytes(text);
    if (value_) return *value_;
    const auto key = record_.key ? std::optional(as_text(*record_.key)) : std::nullopt;
    return value_.emplace(row_type_ == nullptr ? cel::Value::json(text, evaluation)
                                               : row_type_->read(key, text, evaluation));
}

}  // namespace dlog::rules
