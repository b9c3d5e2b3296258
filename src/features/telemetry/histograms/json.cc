#include "telemetry/histograms/json.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/json_cursor.h"
#include "base/parse_number.h"

namespace dlog::histograms {
namespace {

void append_number(std::string& out, double number) {
    if (!std::isfinite(number)) {
        out += std::isnan(number) ? "\"NaN\"" : number > 0 ? "\"Infinity\"" : "\"-Infinity\"";
        return;
    }
    char text[32];
    // SQL can cast "100000" to an integer, but not its shortest form "1e+05".
    const bool is_whole = std::fabs(number) < 0x1p63 && number == std::trunc(number);
    const auto format = is_whole ? std::chars_format::fixed : std::chars_format::general;
    out.append(text, std::to_chars(text, text + sizeof text, number, format).ptr);
}

void append_member(std::string& out, std::string_view name, double number) {
    out.append(out.back() == '{' ? "\"" : ",\"").append(name).append("\":");
    append_number(out, number);
}

void append_side(std::string& out, std::string_view name, const Buckets& buckets) {
    if (buckets.empty()) return;
    out.append(",\"").append(name).append("\":{");
    for (const Bucket& bucket : buckets)
        append_member(out, std::to_string(bucket.index), bucket.count);
    out += '}';
}

std::string_view unquoted(std::string_view text) {
    return text.size() >= 2 && text[0] == '"' ? text.substr(1, text.size() - 2) : text;
}

/// Discards the payload of a NaN, in which readers may store other things.
bool read_number(std::string_view json, double& number) {
    const bool is_number = parse_into(unquoted(json), number);
    if (std::isnan(number)) number = std::nan("");
    return is_number;
}

bool read_side(std::string_view json, Buckets& buckets) {
    JsonChildren children(json);
    while (const auto child = children.next()) {
        Bucket bucket;
        if (buckets.size() > kBucketsMax || !parse_into(unquoted(child->key), bucket.index) ||
            !read_number(child->value, bucket.count))
            return false;
        if (bucket.count != 0) buckets.push_back(bucket);
    }
    std::ranges::sort(buckets, {}, &Bucket::index);
    buckets.shrink_to_fit();
    return json.starts_with('{');
}

bool read_bounds(std::string_view json, std::vector<double>& bounds) {
    JsonChildren children(json);
    while (const auto child = children.next()) {
        if (bounds.size() > kBucketsMax || !read_number(child->value, bounds.emplace_back()))
            return false;
    }
    return json.starts_with('[');
}

bool read_member(std::string_view name, std::string_view json, Histogram& to) {
    if (name == "count") return read_number(json, to.count);
    if (name == "sum") return read_number(json, to.sum);
    if (name == "schema") return parse_into(json, to.layout.schema);
    if (name == "zero_threshold") return read_number(json, to.layout.zero_threshold);
    if (name == "zero_count") return read_number(json, to.zero_count);
    if (name == "negative") return read_side(json, to.negative);
    if (name == "positive") return read_side(json, to.positive);
    if (name == "bounds") return read_bounds(json, to.layout.bounds);
    if (name == "is_gauge") to.is_gauge = json == "true";
    return true;
}

}  // namespace

void append_json(std::string& out, const Histogram& histogram) {
    const Layout& layout = histogram.layout;
    out += '{';
    append_member(out, "count", histogram.count);
    append_member(out, "sum", histogram.sum);
    append_member(out, "schema", layout.schema);
    if (histogram.is_gauge) out += ",\"is_gauge\":true";
    if (layout.zero_threshold != 0) append_member(out, "zero_threshold", layout.zero_threshold);
    if (histogram.zero_count != 0) append_member(out, "zero_count", histogram.zero_count);
    for (const double& bound : layout.bounds) {
        out += &bound == layout.bounds.data() ? ",\"bounds\":[" : ",";
        append_number(out, bound);
    }
    if (!layout.bounds.empty()) out += ']';
    append_side(out, "negative", histogram.negative);
    append_side(out, "positive", histogram.positive);
    out += '}';
}

std::optional<Histogram> from_json(std::string_view json) {
    Histogram histogram;
    int required_count = 0;
    JsonChildren children(json);
    while (const auto child = children.next()) {
        const std::string_view name = unquoted(child->key);
        if (name == "count" || name == "sum" || name == "schema") ++required_count;
        if (!read_member(name, child->value, histogram)) return std::nullopt;
    }
    if (required_count != 3 || !problem_of(histogram).empty()) return std::nullopt;
    return histogram;
}

}  // namespace dlog::histograms
