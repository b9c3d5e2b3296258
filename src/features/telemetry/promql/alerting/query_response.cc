#include "telemetry/promql/alerting/query_response.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "telemetry/promql/text.h"

namespace dlog::alerting {

namespace {

using Json = nlohmann::json;

/// Returns a null value if there is no such member.
const Json& member(const Json& object, const char* name) {
    static const Json kNull;
    const auto found = object.find(name);
    return found == object.end() ? kNull : *found;
}

/// A point is `[time, "value"]`.
std::optional<double> value_of(const Json& point) {
    if (!point.is_array() || point.size() != 2 || !point[1].is_string()) return std::nullopt;
    return promql::parse_value(point[1].get_ref<const std::string&>());
}

std::optional<Element> element_of(const Json& json) {
    const auto value = value_of(member(json, "value"));
    const Json& native = member(json, "histogram");
    const bool is_native = native.is_array() && native.size() == 2 && native[1].is_object();
    const Json& metric = member(json, "metric");
    if ((!value && !is_native) || !metric.is_object()) return std::nullopt;
    Element element{.value = value.value_or(0), .histogram = is_native ? native[1].dump() : ""};
    for (auto label = metric.begin(); label != metric.end(); ++label) {
        if (!label->is_string()) return std::nullopt;
        set_label(element.labels, label.key(), label->get_ref<const std::string&>());
    }
    return element;
}

}  // namespace

Result<Vector> parse_query_response(std::string_view body) {
    const auto unreadable = [] {
        return unexpected<std::string>("the query response is malformed");
    };
    if (body.size() > kAnswerBytesMax) return unexpected<std::string>("the result exceeds 16 MiB");
    const Json answer = Json::parse(body, nullptr, false);
    if (const Json& error = member(answer, "error"); error.is_string()) {
        return unexpected(error.get<std::string>());
    }
    for (const Json& warning : member(answer, "warnings")) {
        if (warning.is_string() &&
            warning.get_ref<const std::string&>().contains(promql::kPartialTotals))
            return unexpected(std::string(promql::kPartialTotals));
    }
    const Json& data = member(answer, "data");
    const Json& type = member(data, "resultType");
    const Json& result = member(data, "result");
    if (!type.is_string() || !result.is_array()) return unreadable();
    if (type == "scalar") {
        const auto value = value_of(result);
        if (!value) return unreadable();
        return Vector{{.value = *value}};
    }
    if (type != "vector") return unexpected<std::string>("the result is not a vector or scalar");
    Vector elements;
    for (const Json& one : result) {
        auto element = element_of(one);
        if (!element) return unreadable();
        elements.push_back(*std::move(element));
    }
    return elements;
}

}  // namespace dlog::alerting
