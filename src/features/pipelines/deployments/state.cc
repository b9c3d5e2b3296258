#include "pipelines/deployments/state.h"

#include <utility>

#include "base/hex.h"
#include "base/joined.h"
#include "base/parse_number.h"
#include "base/split.h"
#include "crypto/digest/hash.h"

namespace dlog::deployments {

namespace {

constexpr std::string_view kLogKeyPrefix = "log/";
constexpr std::size_t kRevisionDigits = 16;
/// The topic's owner can write any records, so these bound what a reader keeps of them.
constexpr std::size_t kEntryBytesMax = 2000;
constexpr std::size_t kChunkKeysMax = 1000;
constexpr std::size_t kKeyBytesMax = 100;
constexpr std::size_t kProgressBytesMax = 1 << 20;
/// Leaves room for sums.
constexpr std::int64_t kNumberMax = INT64_MAX / 2;

bool parse_count(std::string_view text, std::int64_t& number) {
    return parse_into(text, number) && number >= 0 && number <= kNumberMax;
}

bool parse_mark(std::string_view text, ReadMark& mark) {
    const std::vector<std::string_view> parts = split_at(text, ':');
    return parts.size() == 3 && parse_into(parts[0], mark.epoch.value) &&
           parse_count(parts[1], mark.end.value) && parse_into(parts[2], mark.record_epoch.value);
}

}  // namespace

std::string log_key(std::uint32_t line_number) {
    return std::string(kLogKeyPrefix) + std::to_string(line_number % kLogLinesMax);
}

std::string Progress::text() const {
    if (is_lost) return "lost";
    std::string text = input + ' ' + input_id + ' ';
    for (const std::int64_t count :
         {counts.delivered, counts.written, counts.missed, counts.errors})
        text += std::to_string(count) + ' ';
    text += joined(offsets, ",", [](Offset offset) { return std::to_string(offset.value); });
    if (marks.empty()) return text;
    return text + ' ' + marked_id + ' ' + joined(marks, ",", [](const ReadMark& mark) {
               return std::to_string(mark.epoch.value) + ':' + std::to_string(mark.end.value) +
                      ':' + std::to_string(mark.record_epoch.value);
           });
}

Progress Progress::parse(std::string_view text) {
    if (text.size() > kProgressBytesMax) return {.is_lost = true};
    const std::vector<std::string_view> fields = split_at(text, ' ');
    if (fields.size() != 7 && fields.size() != 9) return {.is_lost = true};
    Progress progress{.input = std::string(fields[0]), .input_id = std::string(fields[1])};
    Counts& counts = progress.counts;
    bool is_valid = parse_count(fields[2], counts.delivered) &&
                    parse_count(fields[3], counts.written) &&
                    parse_count(fields[4], counts.missed) && parse_count(fields[5], counts.errors);
    for (const std::string_view offset : split_at(fields[6], ','))
        is_valid = is_valid && parse_count(offset, progress.offsets.emplace_back().value);
    if (fields.size() == 9) {
        progress.marked_id = fields[7];
        for (const std::string_view mark : split_at(fields[8], ','))
            is_valid = is_valid && parse_mark(mark, progress.marks.emplace_back());
        is_valid = is_valid && !progress.marks.empty();
    }
    return is_valid ? progress : Progress{.is_lost = true};
}

std::string_view name_of(Status::Kind kind) {
    constexpr std::string_view kNames[] = {"running", "retrying", "invalid"};
    return kNames[std::to_underlying(kind)];
}

std::string Status::text() const {
    return std::string(name_of(kind)) + ' ' + revision + ' ' + message;
}

std::optional<Status> Status::parse(std::string_view text) {
    for (const Kind kind : {Kind::kRunning, Kind::kRetrying, Kind::kInvalid}) {
        const std::string prefix = std::string(name_of(kind)) + ' ';
        if (!text.starts_with(prefix)) continue;
        text.remove_prefix(prefix.size());
        if (text.find(' ') != kRevisionDigits) break;
        return Status{.kind = kind,
                      .revision = std::string(text.substr(0, kRevisionDigits)),
                      .message = std::string(text.substr(kRevisionDigits + 1, kEntryBytesMax))};
    }
    return std::nullopt;
}

std::string sha256_hex(std::string_view bytes) {
    return hex(digest::hash_of(digest::Hash::kSha256, as_bytes(bytes)));
}

std::string revision_of(std::string_view definition) {
    return sha256_hex(definition).substr(0, kRevisionDigits);
}

void State::add(const record::Record& record) {
    const std::string_view key = as_text(record.key.value_or(ByteView()));
    const std::string_view value = as_text(record.value.value_or(ByteView()));
    if (key == kProgressKey) {
        progress = record.value ? std::optional(Progress::parse(value)) : std::nullopt;
    } else if (key == kStatusKey) {
        if (std::exchange(status, Status::parse(value)) == Status::parse(value) || !status) return;
        const std::string reason = status->message.empty() ? "" : ": " + status->message;
        log.push_back({record.timestamp, std::string(name_of(status->kind)) + reason});
    } else if (key.starts_with(kLogKeyPrefix) && record.value) {
        next_line_number = parse_prefix<std::uint32_t>(key.substr(kLogKeyPrefix.size())) + 1;
        log.push_back({record.timestamp, std::string(value.substr(0, kEntryBytesMax))});
    } else if (key.starts_with("module/") && key.size() <= kKeyBytesMax) {
        if (!record.value) chunk_keys.erase(std::string(key));
        if (record.value && chunk_keys.size() < kChunkKeysMax) chunk_keys.emplace(key);
    }
    if (log.size() > kLogLinesMax) log.pop_front();
}

}  // namespace dlog::deployments
