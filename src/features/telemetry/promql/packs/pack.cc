#include "telemetry/promql/packs/pack.h"

#include "base/sqlstate.h"
#include "telemetry/histograms/json.h"
#include "telemetry/json_values.h"

namespace dlog::packs {
namespace {

using tsblock::FieldReader;

constexpr std::string_view kMagic = "DLOGPAK1";
constexpr std::size_t kIdBytesMax = 64;
constexpr std::size_t kFlagsMax = kHasDeltas | kHasExemplars | kHasOthers | kIsTruncation;
constexpr std::size_t kHeadersMax = std::size_t{1} << 20;

/// A null string has a null `data()`.
void put_nullable(Bytes& out, std::string_view text) {
    tsblock::put_unsigned(out, text.data() == nullptr ? 0 : text.size() + 1);
    tsblock::put_bytes(out, as_bytes(text));
}

std::string_view take_nullable(FieldReader& in) {
    const std::uint64_t size = in.unsigned_number();
    return size == 0 ? std::string_view() : as_text(in.bytes(size - 1));
}

}  // namespace

Bytes encode_pack(const Pack& pack) {
    const Header& header = pack.header;
    Bytes out;
    tsblock::put_bytes(out, as_bytes(kMagic));
    tsblock::put_text(out, header.source_id);
    tsblock::put_text(out, header.read_id);
    for (const std::int64_t number :
         {std::int64_t{header.partition}, header.first, header.end, std::int64_t{header.flags}})
        tsblock::put_unsigned(out, static_cast<std::uint64_t>(number));
    tsblock::put_signed(out, header.times.first_ms);
    tsblock::put_signed(out, header.times.last_ms);
    tsblock::put_text(out, as_text(pack.block));
    tsblock::put_text(out, as_text(pack.verbatim));
    return out;
}

Result<Pack> parse_pack(ByteView bytes) {
    if (bytes.size() > kPackBytesMax || !as_text(bytes).starts_with(kMagic))
        return std::unexpected(corrupt_pack());
    FieldReader in(bytes.subspan(kMagic.size()));
    Pack pack{.header = {.source_id = std::string(as_text(in.bytes(in.at_most(kIdBytesMax)))),
                         .read_id = std::string(as_text(in.bytes(in.at_most(kIdBytesMax)))),
                         .partition = static_cast<std::int32_t>(in.at_most(INT32_MAX)),
                         .first = static_cast<std::int64_t>(in.at_most(INT64_MAX)),
                         .end = static_cast<std::int64_t>(in.at_most(INT64_MAX)),
                         .flags = static_cast<std::uint8_t>(in.at_most(kFlagsMax)),
                         .times = {in.signed_number(), in.signed_number()}},
              .block = as_bytes(in.text()),
              .verbatim = as_bytes(in.text())};
    if (in.has_failed() || !in.empty() || pack.header.first >= pack.header.end)
        return std::unexpected(corrupt_pack());
    return pack;
}

contract::Error corrupt_pack() {
    return {.sqlstate = sqlstate::kDataCorrupted,
            .message = "a record of the topic dlog_metrics__packs is not a valid pack",
            .hint = "Only nodes should write to it. Restore it, or delete its older records."};
}

void put_verbatim(Bytes& out, const contract::Record& record, std::size_t sample_bytes) {
    tsblock::put_signed(out, record.timestamp_ms);
    put_nullable(out, record.key);
    put_nullable(out, record.value);
    tsblock::put_unsigned(out, record.headers.size());
    for (const contract::Header& header : record.headers) {
        tsblock::put_text(out, header.name);
        put_nullable(out, header.value.value_or(std::string_view()));
    }
    tsblock::put_unsigned(out, sample_bytes);
}

std::size_t take_verbatim(FieldReader& in, contract::Record& record,
                          std::vector<contract::Header>& headers) {
    record.timestamp_ms = in.signed_number();
    record.key = take_nullable(in);
    record.value = take_nullable(in);
    headers.clear();
    for (std::size_t left = in.at_most(kHeadersMax); left > 0 && !in.has_failed(); --left) {
        headers.push_back({.name = in.text(), .value = take_nullable(in)});
        if (headers.back().value->data() == nullptr) headers.back().value.reset();
    }
    record.headers = headers;
    return in.at_most(record.value.size());
}

void begin_row(std::string& row, std::int64_t ms) {
    row += "{\"timestamp\":";
    telemetry::append_time(row, static_cast<std::uint64_t>(ms) * 1'000'000);
}

std::optional<std::string> series_members(std::string_view key) {
    if (key.size() > kSampleRowBytesMax) return std::nullopt;
    std::string name = ",\"name\":";
    std::string labels = ",\"labels\":{";
    FieldReader in(as_bytes(key));
    const auto take_text = [&] { return as_text(in.bytes(in.fixed<std::uint32_t>())); };
    while (!in.empty()) {
        const std::string_view label = take_text();
        const std::string_view value = take_text();
        if (label == "__name__") {
            telemetry::append_text(name, value);
            continue;
        }
        telemetry::append_separator(labels);
        telemetry::append_text(labels, label);
        telemetry::append_text(labels += ':', value);
    }
    return in.has_failed() ? std::nullopt : std::optional(name + labels + '}');
}

void append_sample(std::string& row, tsblock::Kind kind, const tsblock::Sample& sample) {
    if (kind == tsblock::Kind::kStale) row += ",\"is_stale\":true";
    if (has_histograms(kind)) histograms::append_json(row += ",\"histogram\":", *sample.histogram);
    if (has_floats(kind)) {
        row += has_delta_ids(kind) ? ",\"delta\":" : ",\"value\":";
        telemetry::append_double(row, sample.value);
    }
    if (has_delta_ids(kind)) telemetry::append_integer(row += ",\"delta_id\":", sample.delta_id);
}

}  // namespace dlog::packs
