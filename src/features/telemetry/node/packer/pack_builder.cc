#include "telemetry/node/packer/pack_builder.h"

#include <charconv>
#include <cmath>
#include <memory>

#include "base/json_cursor.h"
#include "base/parse_number.h"
#include "codec/compression.h"
#include "telemetry/histograms/json.h"
#include "telemetry/json_values.h"
#include "telemetry/promql/labels.h"
#include "telemetry/promql/packs/unpacker.h"

namespace dlog::packer {
namespace {

using tsblock::Kind;

constexpr std::size_t kBufferBytesMax = std::size_t{128} << 20;
/// SQL cannot represent this character in text.
constexpr std::string_view kNulEscape = "\\u0000";

std::uint64_t hash_of_record(const contract::Record& record) {
    auto sum = static_cast<std::uint64_t>(record.timestamp_ms);
    const auto add = [&](std::string_view text) {
        sum = (sum ^ (sum >> 29)) * 0x9e3779b97f4a7c15 +
              (text.data() == nullptr ? 1 : std::hash<std::string_view>()(text));
    };
    add(record.value);
    add(record.key);
    for (const contract::Header& header : record.headers) {
        add(header.name);
        add(header.value.value_or(std::string_view()));
    }
    return sum;
}

/// If `rest` begins with the member `start`, removes it and returns its value.
std::optional<std::string_view> take_member(std::string_view& rest, std::string_view start) {
    if (!rest.starts_with(start)) return std::nullopt;
    rest.remove_prefix(start.size());
    const std::string_view value = rest.substr(0, json_value_size(rest));
    rest.remove_prefix(value.size());
    return value;
}

/// Invalid text gives a number that is written differently.
double float_in(std::string_view json) {
    if (json == "\"NaN\"") return std::nan("");
    if (json == "\"Infinity\"") return HUGE_VAL;
    if (json == "\"-Infinity\"") return -HUGE_VAL;
    double number = 0;
    std::from_chars(json.data(), json.data() + json.size(), number);
    return number;
}

/// Whether `json` is written as the node writes exemplars, which proves that it is valid.
bool is_plain_json(std::string_view json, int depth_max) {
    std::string text;
    if (json.starts_with('{') || json.starts_with('[')) {
        if (depth_max == 0) return false;
        text = json.front();
        for (JsonChildren children(json); const auto child = children.next();) {
            telemetry::append_separator(text);
            if (json.front() == '{') {
                if (!child->key.starts_with('"') || !is_plain_json(child->key, 0)) return false;
                text.append(child->key).append(":");
            }
            if (!is_plain_json(child->value, depth_max - 1)) return false;
            text += child->value;
        }
        text += json.front() == '{' ? '}' : ']';
    } else if (json.size() >= 2 && json.starts_with('"')) {
        telemetry::append_text(text, string_in(json));
    } else {
        telemetry::append_double(text, float_in(json));
    }
    return text == json && !json.contains(kNulEscape);
}

/// Removes the members of a sample from `rest`. Returns nothing if it has no valid one.
std::optional<Kind> take_sample(std::string_view& rest, tsblock::Sample& sample) {
    if (const auto value = take_member(rest, ",\"value\":")) {
        sample.value = float_in(*value);
        return Kind::kFloat;
    }
    if (take_member(rest, ",\"is_stale\":")) return Kind::kStale;
    const auto delta = take_member(rest, ",\"delta\":");
    if (delta) {
        sample.value = float_in(*delta);
    } else {
        const auto json = take_member(rest, ",\"histogram\":");
        auto histogram = json ? histograms::from_json(*json) : std::nullopt;
        if (!histogram) return std::nullopt;
        sample.histogram = std::make_shared<const histograms::Histogram>(*std::move(histogram));
    }
    const auto id = take_member(rest, ",\"delta_id\":");
    if (id) sample.delta_id = parse_as<std::int64_t>(*id).value_or(0);
    return delta ? Kind::kFloatDelta : id ? Kind::kHistogramDelta : Kind::kHistogram;
}

}  // namespace

void PackBuilder::add(const contract::Record& record) {
    ++record_count_;
    checksum_ += hash_of_record(record);
    header_.times.extend({record.timestamp_ms, record.timestamp_ms});
    const std::size_t sample_bytes = add_sample(record);
    if (sample_bytes > 0 && sample_bytes + 1 == record.value.size()) return;
    header_.flags |= sample_bytes > 0 ? packs::kHasExemplars : packs::kHasOthers;
    packs::put_verbatim(verbatim_, record, sample_bytes);
}

std::size_t PackBuilder::add_sample(const contract::Record& record) {
    const std::string_view row = record.value;
    if (record.key.data() != nullptr || !record.headers.empty() || record.timestamp_ms < 0 ||
        record.timestamp_ms >= packs::kTimeEndMs || row.size() > packs::kSampleRowBytesMax)
        return 0;
    text_.clear();
    packs::begin_row(text_, record.timestamp_ms);
    if (!row.starts_with(text_)) return 0;
    const std::string_view series = row.substr(text_.size());
    std::string_view rest = series;
    const auto name = take_member(rest, ",\"name\":");
    const auto labels = take_member(rest, ",\"labels\":");
    if (!name || !labels) return 0;
    Known& known = find_series(series.substr(0, series.size() - rest.size()), *name, *labels);
    if (known.key.empty()) return 0;

    const std::string_view members = rest;
    tsblock::Sample sample{.ms = record.timestamp_ms};
    const std::optional<Kind> kind = take_sample(rest, sample);
    text_.clear();
    if (kind) packs::append_sample(text_, *kind, sample);
    if (members.substr(0, members.size() - rest.size()) != text_) return 0;
    const std::size_t sample_bytes = row.size() - rest.size();
    const auto exemplars = take_member(rest, ",\"exemplars\":");
    constexpr int kExemplarDepth = 3;
    if (rest != "}" || (exemplars && !is_plain_json(*exemplars, kExemplarDepth))) return 0;
    // A row may have only exemplars.
    if (!kind) return exemplars ? sample_bytes : 0;

    tsblock::BlockWriter::Series*& buffer = known.by_kind[std::to_underlying(*kind)];
    if (buffer == nullptr) buffer = &writer_.series(known.name, known.key, *kind);
    writer_.add(*buffer, sample);
    if (has_delta_ids(*kind)) header_.flags |= packs::kHasDeltas;
    return sample_bytes;
}

PackBuilder::Known& PackBuilder::find_series(std::string_view members, std::string_view name,
                                             std::string_view labels) {
    const auto [found, is_new] = known_.try_emplace(text_.assign(members));
    Known& known = found->second;
    if (!is_new) return known;
    if (name.size() >= 2 && name.starts_with('"')) known.name = string_in(name);
    const std::optional<promql::Labels> parsed = promql::labels_of(known.name, labels);
    if (parsed && !members.contains(kNulEscape) && packs::series_members(parsed->key()) == members)
        known.key = parsed->key();
    known_bytes_ += sizeof *found + members.size() + known.name.size() + known.key.size();
    return known;
}

bool PackBuilder::is_full() const {
    return record_count_ >= records_max_ || verbatim_.size() > packs::kVerbatimBytesMax / 2 ||
           writer_.bytes() + known_bytes_ > kBufferBytesMax;
}

std::expected<std::optional<packs::Bytes>, std::string> PackBuilder::finish(std::int64_t end) {
    if (verbatim_.size() > packs::kVerbatimBytesMax) return std::nullopt;
    header_.end = end;
    known_ = {};
    auto block = writer_.flush();
    packs::Bytes verbatim;
    if (!block || (!verbatim_.empty() &&
                   !codec::compress(codec::Compression::kZstd, verbatim_, {}, verbatim)))
        return std::unexpected("compression failed");
    tsblock::put_bytes(*block, std::move(writer_).finish());
    const auto bytes =
        std::make_shared<packs::Bytes>(packs::encode_pack({header_, *block, verbatim}));
    if (bytes->size() > packs::kPackBytesMax) return std::nullopt;

    auto cursor = packs::unpack(bytes, {});
    std::size_t count = 0;
    std::uint64_t checksum = 0;
    while (cursor) {
        const auto records = (*cursor)->next();
        if (!records) break;
        if (*records == nullptr) {
            if (count == record_count_ && checksum == checksum_) return std::move(*bytes);
            break;
        }
        count += (*records)->all().size();
        for (const contract::Record& record : (*records)->all()) checksum += hash_of_record(record);
    }
    return std::unexpected("the pack would not restore the records");
}

}  // namespace dlog::packer
