#include "console/record_list.h"

#include <cstring>
#include <iterator>
#include <optional>
#include <vector>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/time_text.h"

namespace dlog::console {

namespace {

constexpr std::string_view kKeyMark = "key:";
/// Values are lowercased in chunks of this size, not all at once.
constexpr std::size_t kPieceBytes = 256 << 10;
constexpr std::size_t kKeyBytesShown = 1 << 10;  ///< also limits header names and values
constexpr std::uint32_t kHeadersShown = 32;

/// `part` must be lowercase and non-empty.
bool contains(const std::optional<ByteView>& bytes, std::string_view part) {
    const std::string_view text = as_text(bytes.value_or(ByteView()));
    for (std::size_t at = 0; at + part.size() <= text.size(); at += kPieceBytes) {
        const std::string piece = lower_ascii(text.substr(at, kPieceBytes + part.size() - 1));
        // Unlike `find`, `memmem` runs in linear time for any input.
        if (::memmem(piece.data(), piece.size(), part.data(), part.size()) != nullptr) return true;
    }
    return false;
}

/// Truncates to at most `most` bytes without splitting a UTF-8 character.
ByteView beginning_of(ByteView bytes, std::size_t most) {
    if (bytes.size() <= most) return bytes;
    std::size_t size = most;
    while (size + 3 > most && (bytes[size] & 0xC0U) == 0x80U) --size;
    return bytes.first(size);
}

std::string shown(const std::optional<ByteView>& bytes, std::size_t most) {
    return bytes ? json_bytes(beginning_of(*bytes, most)) : "null";
}

std::string headers_json(record::RecordHeaders headers) {
    std::vector<std::string> members;
    while (headers.count() > 0 && members.size() < kHeadersShown) {
        const record::RecordHeader header = headers.next();
        members.push_back(json_string(as_text(beginning_of(header.key, kKeyBytesShown))) + ':' +
                          shown(header.value, kKeyBytesShown));
    }
    return '{' + joined(members, ",") + '}';
}

}  // namespace

Filter::Filter(std::string_view text)
    : is_key_(text.starts_with(kKeyMark)),
      text_(is_key_ ? std::string(text.substr(kKeyMark.size())) : lower_ascii(text)) {}

bool Filter::takes(const record::Record& record) const {
    if (is_key_) return record.key && as_text(*record.key) == text_;
    if (text_.empty() || contains(record.key, text_) || contains(record.value, text_)) return true;
    for (record::RecordHeaders headers = record.headers; headers.count() > 0;) {
        const record::RecordHeader header = headers.next();
        if (contains(header.key, text_) || contains(header.value, text_)) return true;
    }
    return false;
}

std::string record_json(std::int32_t partition, const record::Record& record) {
    const std::size_t size = record.value.value_or(ByteView()).size();
    return json_object({{"_partition", std::to_string(partition)},
                        {"_offset", std::to_string(record.offset.value)},
                        {"_timestamp", json_string(utc_text(record.timestamp))},
                        {"_key", shown(record.key, kKeyBytesShown)},
                        {"_value", shown(record.value, kValueBytesShown)},
                        {"_headers", headers_json(record.headers)},
                        {"value_bytes", std::to_string(size)},
                        {"is_cut", json_bool(size > kValueBytesShown)}});
}

bool RecordList::add(std::int32_t partition, const record::Record& record) {
    const Place place{record.timestamp, record.offset, partition};
    if (is_full() && place < records_.rbegin()->first) return false;
    const auto [added, is_new] = records_.try_emplace(place);
    if (!is_new) return true;
    added->second = record_json(partition, record);
    size_bytes_ += added->second.size();
    ++version_;
    while (records_.size() > count_max_ || (size_bytes_ > kBytesMax && records_.size() > 1)) {
        const auto oldest = std::prev(records_.end());
        size_bytes_ -= oldest->second.size();
        records_.erase(oldest);
        has_dropped_ = true;
    }
    return records_.contains(place);
}

std::string RecordList::json() const {
    return json_array(records_, [](const auto& each) -> const std::string& { return each.second; });
}

}  // namespace dlog::console
