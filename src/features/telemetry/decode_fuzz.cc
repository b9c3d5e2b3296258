/// Fuzzes all request types, selected by the first byte: a request is either rejected or yields
/// valid JSON rows with timestamps in the allowed range.
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/assert.h"
#include "record/reader.h"
#include "telemetry/decode.h"
#include "telemetry/series_limit.h"

using namespace dlog;
using namespace dlog::telemetry;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    constexpr std::pair<Table, Format> kKinds[] = {{Table::kTraces, Format::kOtlp},
                                                   {Table::kMetrics, Format::kOtlp},
                                                   {Table::kLogs, Format::kOtlp},
                                                   {Table::kTraces, Format::kOtlpJson},
                                                   {Table::kMetrics, Format::kOtlpJson},
                                                   {Table::kLogs, Format::kOtlpJson},
                                                   {Table::kMetrics, Format::kRemoteWrite1},
                                                   {Table::kMetrics, Format::kRemoteWrite2}};
    if (size == 0) return 0;
    const auto [signal, format] = kKinds[data[0] % 8];
    const Request request{
        signal, format,
        (data[0] & 8) != 0 ? codec::Compression::kSnappy : codec::Compression::kNone,
        as_text({data + 1, size - 1})};
    SeriesLimit limit({.label_values_max = 50, .series_max = 200}, 1);
    // Two data points yield one target_info row per 150 s between them. A gap of years is within
    // the request limit, but takes minutes under the sanitizers.
    const bool fills_times = signal == Table::kMetrics && format != Format::kRemoteWrite1 &&
                             format != Format::kRemoteWrite2;
    const Rules rules{.now = {1'000},
                      .earliest = {0},
                      .latest = {fills_times ? 3'600'000 : 4'102'444'800'000},
                      .series = signal == Table::kMetrics ? &limit : nullptr};
    const auto outcome = decode(request, rules);
    if (!outcome) return 0;
    (void)otlp_response(request, *outcome);
    record::ReaderScratch scratch;
    for (const Buffer& batch : outcome->batches) {
        auto reader = record::BatchReader::open(batch.view(), scratch).value();
        for (record::Record row; reader.next(row).value();) {
            DLOG_ASSERT(nlohmann::json::accept(as_text(*row.value)), as_text(*row.value));
            DLOG_ASSERT(row.timestamp >= rules.earliest && row.timestamp <= rules.latest);
        }
    }
    return 0;
}
