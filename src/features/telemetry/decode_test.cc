#include "telemetry/decode.h"

#include <doctest/doctest.h>

#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <protozero/pbf_writer.hpp>
#include <string>
#include <vector>

#include "record/reader.h"
#include "telemetry/decoders.h"
#include "telemetry/metric_names.h"
#include "telemetry/series_limit.h"

namespace dlog::telemetry {
namespace {

using nlohmann::json;

/// 2026-01-01T00:00:00Z
constexpr Timestamp kNow{1'767'225'600'000};
const std::string kNowNs = "\"1767225600000000000\"";
const std::string kIds =
    R"("traceId":"5B8EFFF798038103D269B633813FC60C","spanId":"eee19b7ec3c1b174")";

struct Sender {
    std::expected<Outcome, Rejection> send(Table signal, Format format, const std::string& body,
                                           codec::Compression compression = {}) {
        const Rules rules{.now = kNow,
                          .earliest = {kNow.ms - 1'000'000},
                          .latest = {kNow.ms + 1'000},
                          .series = signal == Table::kMetrics ? &limit : nullptr};
        return decode({signal, format, compression, body}, rules);
    }
    Outcome spans(const std::string& spans, const std::string& resource = "") {
        return send(Table::kTraces, Format::kOtlpJson,
                    R"({"resourceSpans":[{"resource":{"attributes":[)" + resource +
                        R"(]},"scopeSpans":[{"spans":[)" + spans + "]}]}]}")
            .value();
    }
    Outcome metric(const std::string& metric, const std::string& resource = "") {
        return send(Table::kMetrics, Format::kOtlpJson,
                    R"({"resourceMetrics":[{"resource":{"attributes":[)" + resource +
                        R"(]},"scopeMetrics":[{"metrics":[)" + metric + "]}]}]}")
            .value();
    }

    SeriesLimit limit{{.label_values_max = 100}, 7};
};

std::vector<json> rows_of(const Outcome& outcome) {
    std::vector<json> rows;
    record::ReaderScratch scratch;
    for (const Buffer& batch : outcome.batches) {
        auto reader = record::BatchReader::open(batch.view(), scratch).value();
        for (record::Record row; reader.next(row).value();) {
            rows.push_back(json::parse(as_text(*row.value)));
        }
    }
    return rows;
}

/// A line for each sample.
std::string samples_of(const Outcome& outcome) {
    std::string text;
    for (const json& row : rows_of(outcome)) {
        const json other =
            row.value("histogram", json(row.contains("is_stale") ? "stale" : "none"));
        text += row["name"].get<std::string>() + row["labels"].dump() + ' ' +
                row.value("value", other).dump() + '\n';
    }
    return text;
}

std::string attribute(const std::string& key, const std::string& value) {
    return R"({"key":")" + key + R"(","value":)" + value + '}';
}

std::string field(std::uint32_t number, const std::string& bytes) {
    std::string message;
    protozero::pbf_writer(message).add_string(number, bytes);
    return message;
}

std::string label(const std::string& name, const std::string& value) {
    return field(1, field(1, name) + field(2, value));
}

std::string sample(double value, Timestamp time = kNow) {
    std::string message;
    protozero::pbf_writer(message).add_double(1, value);
    protozero::pbf_writer(message).add_int64(2, time.ms);
    return field(2, message);
}

TEST_CASE("a span keeps all that it has, and each value its type") {
    const std::string attributes =
        attribute("text", R"({"stringValue":"a\"\u00e4\n"})") + ',' +
        attribute("big", R"({"intValue":"-9007199254740993"})") + ',' +
        attribute("whole", R"({"doubleValue":2})") + ',' +
        attribute("nan", R"({"doubleValue":"NaN"})") + ',' +
        attribute("bytes", R"({"bytesValue":"AAE="})") + ',' +
        attribute("list", R"({"arrayValue":{"values":[{"boolValue":false},{}]}})");
    const Outcome outcome = Sender().spans(
        '{' + kIds + R"(,"name":"pay","kind":"SPAN_KIND_SERVER","unknown":[[{"name":1}]],
            "startTimeUnixNano":"1767225600000000001","end_time_unix_nano":1767225600001500001,
            "status":{"code":2,"message":"no"},"events":[{"name":"e","timeUnixNano":"1000"}],
            "links":[{)" +
            kIds + R"(}],"attributes":[)" + attributes + "]}",
        attribute("service.name", R"({"stringValue":"shop"})"));
    REQUIRE(outcome.accepted == 1);
    const json row = rows_of(outcome).at(0);
    CHECK(row["attributes"]["whole"].is_number_float());
    CHECK(row == json::parse(R"({
        "timestamp":"2026-01-01T00:00:00.000000001Z","duration_ms":1.5,
        "trace_id":"5b8efff798038103d269b633813fc60c","span_id":"eee19b7ec3c1b174",
        "span_name":"pay","kind":"server","status":"error","status_message":"no",
        "service":"shop","resource":{"service.name":"shop"},
        "events":[{"timestamp":"1970-01-01T00:00:00.000001Z","name":"e"}],
        "links":[{"trace_id":"5b8efff798038103d269b633813fc60c","span_id":"eee19b7ec3c1b174"}],
        "attributes":{"text":"a\"\u00e4\n","big":-9007199254740993,"whole":2.0,"nan":"NaN",
                      "bytes":"AAE=","list":[false,null]}})"));
}

TEST_CASE("spans from 1970 and 2100, without ids or too large are dropped, and the rest stays") {
    const auto span = [](const std::string& time, const std::string& name = "") {
        return '{' + kIds + R"(,"name":")" + name + R"(","startTimeUnixNano":)" + time + "},";
    };
    const Outcome outcome =
        Sender().spans(span("1") + span("4102444800000000000") + span(kNowNs) +
                       span(kNowNs, std::string(Rows::kRowBytesMax, 'x')) + "{}");
    CHECK(rows_of(outcome).size() == 1);
    CHECK(outcome.dropped == std::array<std::uint64_t, kReasonCount>{1, 1, 1, 1});
    const json answer =
        json::parse(otlp_response({.format = Format::kOtlpJson, .body = {}}, outcome));
    CHECK(answer["partialSuccess"]["rejectedSpans"] == "4");
    CHECK(outcome.complaint().contains("2100-01-01T00:00:00.000Z is too far"));
}

TEST_CASE("a span with very many empty attributes costs no more than one row") {
    std::string span = field(1, std::string(16, 'a')) + field(2, std::string(8, 'b'));
    protozero::pbf_writer(span).add_fixed64(7, static_cast<std::uint64_t>(kNow.ms) * 1'000'000);
    const std::string empty_attribute = field(9, "");
    for (int count = 0; count < 200'000; ++count) span += empty_attribute;
    Intake intake(Table::kTraces, {.now = kNow, .earliest = kNow, .latest = kNow});
    decode_otlp_traces(field(1, field(2, field(2, span))), intake);
    CHECK(intake.outcome.dropped_count() == 1);
    CHECK(intake.rows.offered_bytes() < Rows::kRowBytesMax + 1'000);
}

TEST_CASE("a log line gets its severity from a number or a word, and a time if it has none") {
    const auto outcome = Sender().send(Table::kLogs, Format::kOtlpJson, R"(
        {"resourceLogs":[{"scopeLogs":[{"scope":{"name":"s"},"logRecords":[
            {"severityNumber":"SEVERITY_NUMBER_WARN4","body":{"stringValue":"one"}},
            {"severityText":"Information","body":{"kvlistValue":{"values":[{"key":"a"}]}}}]}]}]})");
    CHECK(json(rows_of(outcome.value())) == json::parse(R"([
        {"timestamp":"2026-01-01T00:00:00.000Z","service":"unknown_service","scope":{"name":"s"},
         "severity":"warn","severity_number":16,"message":"one"},
        {"timestamp":"2026-01-01T00:00:00.000Z","service":"unknown_service","scope":{"name":"s"},
         "severity":"info","severity_text":"Information","message":"{\"a\":null}"}])"));
}

TEST_CASE("metrics get the names that Prometheus gives them") {
    using enum MetricType;
    CHECK(prometheus_name("http.server.duration", "s", kHistogram) ==
          "http_server_duration_seconds");
    CHECK(prometheus_name("net.total.io", "By/s", kCounter) == "net_io_bytes_per_second_total");
    CHECK(prometheus_name("heap.bytes", "By", kGauge) == "heap_bytes");
    CHECK(prometheus_name("cpu.use", "1", kGauge) == "cpu_use_ratio");
    CHECK(prometheus_name("2xx", "{request}", kCounter) == "_2xx_total");
    CHECK(prometheus_name("queue", "1", kUpDownCounter) == "queue");
    CHECK(prometheus_label("_x") == "key_x");
    CHECK(prometheus_label("1.gr\u00f6\u00dfe") == "key_1_gr__e");
}

TEST_CASE("a resource becomes job, instance and target_info") {
    const Outcome outcome = Sender().metric(
        R"({"name":"orders","description":"All.","sum":{"isMonotonic":true,"dataPoints":[
            {"asInt":"-3","timeUnixNano":)" +
            kNowNs + R"(,"attributes":[)" + attribute("a.b", R"({"doubleValue":1})") + ',' +
            attribute("a_b", R"({"boolValue":true})") + R"(]},{"flags":1,"timeUnixNano":)" +
            kNowNs + "}]}}",
        attribute("service.name", R"({"stringValue":"shop"})") + ',' +
            attribute("service.namespace", R"({"stringValue":"eu"})") + ',' +
            attribute("host.name", R"({"stringValue":"h"})"));
    CHECK(samples_of(outcome) ==
          R"(orders_total{"a_b":"1;true","job":"eu/shop","otel_resource_id":"b75147cb7ac39cd5"} -3
orders_total{"job":"eu/shop","otel_resource_id":"b75147cb7ac39cd5"} "stale"
target_info{"host_name":"h","job":"eu/shop","otel_resource_id":"b75147cb7ac39cd5"} 1
)");
    CHECK(outcome.accepted == 2);
    CHECK(outcome.metadata.at(0).type == "counter");
}

TEST_CASE("each point of a long request has a sample of target_info shortly before it") {
    const Outcome outcome = Sender().metric(
        R"({"name":"g","gauge":{"dataPoints":[{"timeUnixNano":"1767225000000000000"},
            {"timeUnixNano":)" +
            kNowNs + "}]}}",
        attribute("host.name", R"({"stringValue":"h"})"));
    CHECK(rows_of(outcome).size() == 2 + 600 / 150 + 1);
}

TEST_CASE("histograms become cumulative buckets, and an exemplar goes to its own") {
    const Outcome outcome = Sender().metric(
        R"({"name":"h","histogram":{"dataPoints":[{"count":6,"sum":9,"bucketCounts":[1,2,3],
            "explicitBounds":[0.5,1],"exemplars":[{"asDouble":0.75}],"timeUnixNano":)" +
        kNowNs + "}]}}");
    CHECK(samples_of(outcome) == R"(h_count{} 6
h_sum{} 9
h_bucket{"le":"0.5"} 1
h_bucket{"le":"1"} 3
h_bucket{"le":"+Inf"} 6
)");
    CHECK(rows_of(outcome).at(3).contains("exemplars"));
    CHECK(outcome.exemplars == 1);
}

TEST_CASE("an exponential histogram keeps its buckets, and its classic form has fixed bounds") {
    const auto buckets = [](const std::string& members) {
        return samples_of(Sender().metric(
            R"({"name":"h","exponentialHistogram":{"dataPoints":[{"count":7,"timeUnixNano":)" +
            kNowNs + ',' + members + "}]}}"));
    };
    // Three values in (1, 2], and four in (2, 4].
    const std::string coarse = buckets(R"("positive":{"bucketCounts":[3,4]})");
    CHECK(coarse.starts_with(R"(h{} {"count":7,"positive":{"1":3,"2":4},"schema":0,"sum":0}
h_count{} 7
h_bucket{"le":"1"} 0
h_bucket{"le":"2"} 3
h_bucket{"le":"4"} 7
)"));
    const std::string fine = buckets(R"("scale":1,"positive":{"offset":1,"bucketCounts":[3,2,2]})");
    CHECK(fine.contains(R"("positive":{"2":3,"3":2,"4":2},"schema":1)"));
    CHECK(fine.ends_with(coarse.substr(coarse.find("h_count"))));
    CHECK(buckets(R"("scale":21)").empty());
}

TEST_CASE("a bucket that Prometheus sends itself is not derived from the native histogram") {
    std::string histogram = field(11, "\x10\x01");  // One value, in the bucket that ends at 1.
    protozero::pbf_writer(histogram).add_sint64(12, 1);
    protozero::pbf_writer(histogram).add_int64(15, kNow.ms);
    const std::string body =
        field(1, label("__name__", "h_bucket") + label("le", "1.0") + sample(1)) +
        field(1, label("__name__", "h") + field(4, histogram));
    const std::string samples =
        samples_of(*Sender().send(Table::kMetrics, Format::kRemoteWrite1, body));
    CHECK(samples.contains(R"({"le":"2"} 1)"));
    CHECK(!samples.contains(R"({"le":"1"})"));
}

TEST_CASE("both versions of remote write give a series the same labels") {
    const double stale = std::bit_cast<double>(0x7ff0'0000'0000'0002ULL);
    const std::string samples = sample(1.5) + sample(stale) + sample(-HUGE_VAL);
    const std::string first = field(1, label("z", "1") + label("__name__", "m") +
                                           label("none", "") + label("a", "2") + samples);
    std::string second;
    for (const char* symbol : {"", "__name__", "m", "a", "2", "z", "1"}) second += field(4, symbol);
    second += field(5, field(1, "\1\2\3\4\5\6") + samples);
    const std::string expected = R"(m{"a":"2","z":"1"} 1.5
m{"a":"2","z":"1"} "stale"
m{"a":"2","z":"1"} "-Infinity"
)";
    CHECK(samples_of(*Sender().send(Table::kMetrics, Format::kRemoteWrite1, first)) == expected);
    CHECK(samples_of(*Sender().send(Table::kMetrics, Format::kRemoteWrite2, second)) == expected);
    const std::string unknown_symbol = second + field(5, field(1, "\1\2\3\7") + sample(1));
    CHECK(Sender().send(Table::kMetrics, Format::kRemoteWrite2, unknown_symbol)->dropped_count() ==
          1);
}

TEST_CASE("the stale marker of a native histogram ends all of its classic series") {
    Sender sender;
    const auto send = [&sender](const std::string& name, const std::string& point) {
        const std::string request = field(1, label("__name__", name) + point);
        return samples_of(*sender.send(Table::kMetrics, Format::kRemoteWrite1, request));
    };
    // The histogram has one value, in the bucket that ends at 2^31.
    std::string histogram = field(11, "\x08\x3e\x10\x01");
    protozero::pbf_writer(histogram).add_sint64(12, 1);
    protozero::pbf_writer(histogram).add_uint64(1, 1);
    protozero::pbf_writer(histogram).add_int64(15, kNow.ms);
    const std::string stale = sample(std::bit_cast<double>(0x7ff0'0000'0000'0002ULL));
    CHECK(send("h", stale + stale) == "h{} \"stale\"\nh{} \"stale\"\n");
    REQUIRE(!send("g", field(4, histogram)).empty());
    CHECK(send("g", stale) == R"(g{} "stale"
g_count{} "stale"
g_sum{} "stale"
g_bucket{"le":"1073741824"} "stale"
g_bucket{"le":"2147483648"} "stale"
g_bucket{"le":"4294967296"} "stale"
g_bucket{"le":"+Inf"} "stale"
)");
    // A float keeps its own marker, whatever other metrics there are.
    (void)send("h_count", sample(1));
    CHECK(send("h", stale) == "h{} \"stale\"\n");
}

TEST_CASE("a label with too many values loses only its new ones, and is named") {
    Sender sender;
    std::string flood;
    for (int user = 0; user < 150; ++user) {
        flood += field(1, label("__name__", "m") + label("user", std::to_string(user)) + sample(1));
    }
    flood += field(1, label("__name__", "other") + label("user", "new") + sample(1));
    for (int round = 0; round < 2; ++round) {
        const auto outcome = sender.send(Table::kMetrics, Format::kRemoteWrite1, flood);
        CHECK(outcome->accepted == 101);
        CHECK(
            outcome->complaint().starts_with(R"(Dropped 50: the label "user" of the metric "m")"));
    }
}

TEST_CASE("series that fall silent make room, and those that go on keep theirs") {
    SeriesLimit limit({.label_values_max = 2, .series_max = 3}, 7);
    const auto passes = [&limit](std::string_view metric, std::string_view value) {
        const Label labels[] = {{"l", value}};
        return !limit.admit(metric, labels, value);
    };
    limit.advance(kNow);
    CHECK((passes("m", "a") && passes("m", "b") && !passes("m", "c")));
    CHECK((passes("n", "a") && !passes("o", "a")));
    limit.advance({kNow.ms + SeriesLimit::kPeriod.ms()});
    CHECK((!passes("m", "c") && passes("m", "a")));
    limit.advance({kNow.ms + 2 * SeriesLimit::kPeriod.ms()});
    CHECK((passes("m", "c") && !passes("m", "b") && passes("m", "a")));
    CHECK(limit.series_count() == 2);
}

TEST_CASE("a broken request is refused whole") {
    const std::string whole = field(1, label("__name__", "m") + sample(1));
    CHECK(!Sender().send(Table::kMetrics, Format::kRemoteWrite1, whole + whole.substr(0, 9)));
    CHECK(!Sender().send(Table::kLogs, Format::kOtlp, "\x0a", codec::Compression::kGzip));
    for (const std::string& text :
         {std::string("["), std::string("[]"), std::string("7"),
          std::string(R"({"resourceSpans":7})"), R"({"a":)" + std::string(100'000, '[')}) {
        CHECK(!Sender().send(Table::kTraces, Format::kOtlpJson, text));
    }
}

}  // namespace
}  // namespace dlog::telemetry
