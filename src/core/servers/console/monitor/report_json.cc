#include "console/monitor/report_json.h"

#include <optional>

#include "base/decimal.h"
#include "base/json.h"
#include "base/text.h"

namespace dlog::monitor {

namespace {

std::string json_number(const std::optional<double>& number, int digits) {
    return number ? decimal(*number, digits) : "null";
}

std::string json_size(std::int64_t bytes) {
    return bytes < 0 ? "null" : std::to_string(bytes);
}

std::string node_json(const NodeRow& row) {
    std::string json = json_object({{"id", std::to_string(row.id.value)},
                                    {"address", json_string(row.address)},
                                    {"partitions_led", std::to_string(row.leads)},
                                    {"records_in_per_second", decimal(row.records_in, 1)},
                                    {"bytes_in_per_second", json_number(row.bytes_in, 1)},
                                    {"bytes_out_per_second", json_number(row.bytes_out, 1)},
                                    {"cpu_percent", json_number(row.cpu_percent, 1)},
                                    {"size_bytes", json_size(row.size_bytes)},
                                    {"free_bytes", json_size(row.free_bytes)}});
    if (row.is_heard) json.insert(json.size() - 1, ",\"is_heard\":" + json_bool(*row.is_heard));
    return json;
}

// There may be ten thousand topics or groups, so these two functions append in place to avoid
// copies.

void append_topic(std::string& json, const TopicRow& row) {
    append_json_text(json.append(R"({"name":")"), row.name);
    json.append(R"(","partitions":)").append(std::to_string(row.partitions));
    json.append(R"(,"records":)").append(std::to_string(row.records));
    json.append(R"(,"records_in_per_second":)").append(decimal(row.records_in, 1));
    json.append(R"(,"bytes_in_per_second":)").append(decimal(row.bytes_in, 1));
    json.append(R"(,"records_out_per_second":)").append(decimal(row.records_out, 1));
    json.append(R"(,"size_bytes":)").append(json_size(row.size_bytes));
    if (row.remote_bytes > 0) {
        json.append(R"(,"remote_bytes":)").append(std::to_string(row.remote_bytes));
    }
    if (!row.model.empty()) {
        json.append(R"(,"model":)").append(json_string(row.model));
        json.append(R"(,"is_verified":)").append(json_bool(row.is_verified));
        json.append(R"(,"has_columns":)").append(json_bool(row.has_columns));
    }
    json += '}';
}

void append_group(std::string& json, const GroupRow& row) {
    append_json_text(json.append(R"({"id":")"), row.id);
    append_json_text(json.append(R"(","state":")"), row.state);
    json.append(R"(","members":)").append(std::to_string(row.members));
    json.append(R"(,"lag":)").append(std::to_string(row.lag));
    json.append(R"(,"lag_per_second":)").append(decimal(row.lag_change, 1));
    json.append(R"(,"records_out_per_second":)").append(decimal(row.records_out, 1));
    json.append(R"(,"is_new":)").append(json_bool(row.is_new));
    json.append(R"(,"falls_behind":)").append(json_bool(row.falls_behind()));
    json += '}';
}

template <class Row>
std::string rows_json(const std::vector<Row>& rows, void (*append)(std::string&, const Row&)) {
    std::string json = "[";
    for (const Row& row : rows) {
        if (json.size() > 1) json += ',';
        append(json, row);
    }
    json += ']';
    return json;
}

std::string request_json(const RequestRow& row) {
    return json_object({{"api", json_string(row.api)},
                        {"per_second", decimal(row.rate, 1)},
                        {"p50_ms", json_number(row.p50_ms, 3)},
                        {"p99_ms", json_number(row.p99_ms, 3)}});
}

std::string problem_json(const Problem& problem) {
    return json_object(
        {{"level", json_string(problem.level == Problem::Level::kFault ? "bad" : "warn")},
         {"text", json_string(problem.text)},
         {"command", json_string(problem.command)}});
}

}  // namespace

std::string nodes_json(const Report& report) {
    return json_array(report.nodes, node_json);
}

std::string topics_json(const Report& report) {
    return rows_json(report.topics, append_topic);
}

std::string groups_json(const Report& report) {
    return rows_json(report.groups, append_group);
}

std::string requests_json(const Report& report) {
    return json_array(report.requests, request_json);
}

std::string problems_json(const std::vector<Problem>& problems) {
    return json_array(problems, problem_json);
}

std::string report_json(const Report& report) {
    return json_object({{"time_ms", std::to_string(report.wall.ms)},
                        {"nodes", nodes_json(report)},
                        {"topics", topics_json(report)},
                        {"groups", groups_json(report)},
                        {"requests", requests_json(report)}});
}

}  // namespace dlog::monitor
