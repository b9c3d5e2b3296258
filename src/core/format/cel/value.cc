#include "cel/value.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/calendar.h"
#include "base/text.h"

namespace dlog::cel {

std::string_view name_of(Type type) {
    static constexpr std::array kNames = {"null_type",
                                          "bool",
                                          "int",
                                          "uint",
                                          "double",
                                          "decimal",
                                          "string",
                                          "bytes",
                                          "list",
                                          "map",
                                          "google.protobuf.Timestamp",
                                          "google.protobuf.Duration",
                                          "type",
                                          "error"};
    static_assert(kNames.size() == std::to_underlying(Type::kError) + 1);
    return kNames[std::to_underlying(type)];
}

Value Value::timestamp(std::int64_t seconds, std::uint32_t nanos) {
    constexpr std::int64_t kFirst = days_of({.year = 1}) * 86'400;
    constexpr std::int64_t kEnd = days_of({.year = 10'000}) * 86'400;
    if (seconds < kFirst || seconds >= kEnd) return error("the timestamp is out of range");
    return of(Type::kTimestamp, seconds, nanos);
}

Value Value::timestamp_of_ms(std::int64_t ms_since_1970) {
    const std::int64_t ms = (ms_since_1970 % 1000 + 1000) % 1000;
    return timestamp(floor_divide(ms_since_1970, 1000), static_cast<std::uint32_t>(ms) * 1'000'000);
}

Value Value::string_or_bytes(std::string_view data) {
    return is_utf8(data) ? string(data) : bytes(data);
}

Value Object::has(std::string_view key, Evaluation& evaluation) const {
    Value found;
    if (!find(key, found, evaluation)) return Value::boolean(false);
    return found.is_error() ? found : Value::boolean(true);
}

void* Evaluation::allocate_bytes(std::size_t bytes) {
    constexpr std::size_t kBlockBytesMin = 16 << 10;
    bytes = (bytes + kAlignment - 1) / kAlignment * kAlignment;
    charge_bytes(bytes);
    if (bytes > free_.size()) {
        const std::size_t size = std::max(bytes, kBlockBytesMin);
        blocks_.push_back(std::make_unique_for_overwrite<std::byte[]>(size));
        free_ = {blocks_.back().get(), size};
    }
    return std::exchange(free_, free_.subspan(bytes)).data();
}

std::string_view Evaluation::join(std::initializer_list<std::string_view> parts) {
    std::size_t size = 0;
    for (const std::string_view part : parts) size += part.size();
    char* const start = allocate<char>(size).data();
    char* end = start;
    for (const std::string_view part : parts) end = std::ranges::copy(part, end).out;
    return {start, size};
}

Value exhausted() {
    return Value::error("the evaluation takes too many steps");
}

Value error_about(std::string_view message, std::string_view text, Evaluation& evaluation) {
    constexpr std::size_t kShownBytes = 64;
    const std::string shown = printable(text.substr(0, kShownBytes));
    evaluation.charge(shown.size());
    return Value::error(evaluation.join({message, shown, text.size() > kShownBytes ? "..." : ""}));
}

}  // namespace dlog::cel
