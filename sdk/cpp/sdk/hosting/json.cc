/// The functions of <dlog/actor/json.h>.
#include "dlog/actor/json.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "actors/format.h"
#include "base/calendar.h"
#include "base/json.h"
#include "base/json_cursor.h"
#include "base/parse_number.h"
#include "base/text.h"
#include "base/time_text.h"
#include "sdk/hosting/message.h"

namespace dlog {

namespace {

/// Reading a struct that contains itself is recursive, so the depth is limited.
constexpr std::size_t kJsonDepthMax = 200;
/// The years 1 to 9999, which Python can represent.
constexpr std::int64_t kFirstUs = days_of({.year = 1}) * 86'400'000'000;
constexpr std::int64_t kEndUs = days_of({.year = 10'000}) * 86'400'000'000;

bool mismatch(sdk::JsonReader& in, std::string_view expected, std::string_view json) {
    in.problem = "expected " + std::string(expected) + ", not " +
                 (json == "null" ? "null or nothing" : hosting::bounded(json, 60));
    return false;
}

}  // namespace

Result<Json> Json::parse(std::string_view text) {
    auto compact = actors::compact_json(text);
    if (!compact) return std::unexpected(sdk::json_error("the text is not JSON in UTF-8"));
    if (json_depth(*compact) > kJsonDepthMax)
        return std::unexpected(sdk::json_error("the JSON is nested more than 200 levels deep"));
    return sdk::JsonAccess::trusted(*std::move(compact));
}

Json Json::operator[](std::string_view name) const {
    if (!text_.starts_with('{')) return {};
    std::string_view found = "null";
    for (JsonChildren members(text_); const auto member = members.next();) {
        if (string_in(member->key) == name) found = member->value;
    }
    return sdk::JsonAccess::trusted(std::string(found));
}

void Json::erase(std::string_view name) {
    if (!text_.starts_with('{')) return;
    sdk::JsonWriter out{.text = "{"};
    for (const auto& [other, value] : hosting::members_of(text_)) {
        if (other == name) continue;
        out.member(other);
        out.text += value;
    }
    text_ = out.text + '}';
}

void Json::set(std::string_view name, const Json& value) {
    const std::string member = json_string(name) + ':' + value.text_;
    erase(name);
    if (!text_.starts_with('{')) text_ = "{}";
    text_.insert(text_.size() - 1, text_ == "{}" ? member : ',' + member);
}

namespace sdk {

Error json_error(std::string_view problem) {
    return {.kind = ErrorKind::kBadRequest, .text = problem};
}

void JsonWriter::integer(std::int64_t value) {
    text += std::to_string(value);
}

void JsonWriter::number(double value) {
    if (!std::isfinite(value)) problem = "JSON has no infinity or NaN; use std::optional<double>";
    char buffer[32];
    const std::string_view digits(buffer, std::to_chars(buffer, std::end(buffer), value).ptr);
    text += digits;
    if (digits.find_first_of(".e") == std::string_view::npos) text += ".0";
}

void JsonWriter::string(std::string_view value) {
    if (!is_utf8(value)) problem = "a string is not UTF-8";
    text += '"';
    append_json_text(text, value);
    text += '"';
}

void JsonWriter::time(std::int64_t units, std::int64_t us_per_unit) {
    std::int64_t us = 0;
    if (__builtin_mul_overflow(units, us_per_unit, &us) || us < kFirstUs || us >= kEndUs) {
        problem = "a timestamp is outside the years 1 to 9999";
        return;
    }
    const std::int64_t ms = floor_divide(us, 1000);
    std::string moment = utc_text(Timestamp{ms});
    if (us != ms * 1000) moment.insert(moment.size() - 1, std::to_string(us - ms * 1000 + 1000), 1);
    string(moment);
}

void JsonWriter::element() {
    if (!text.ends_with('[') && !text.ends_with('{')) text += ',';
}

void JsonWriter::member(std::string_view name) {
    element();
    string(name);
    text += ':';
}

bool JsonReader::boolean(std::string_view json, bool& value) {
    value = json == "true";
    return value || json == "false" || mismatch(*this, "a boolean", json);
}

bool JsonReader::integer(std::string_view json, std::int64_t least, std::int64_t most,
                         std::int64_t& value) {
    if (parse_into(json, value) && value >= least && value <= most) return true;
    const std::string range = " from " + std::to_string(least) + " to " + std::to_string(most);
    return mismatch(*this, least == INT64_MIN ? "a 64-bit integer" : "an integer" + range, json);
}

bool JsonReader::number(std::string_view json, double& value) {
    return parse_into(json, value) || mismatch(*this, "a number", json);
}

bool JsonReader::string(std::string_view json, std::string& value) {
    if (!json.starts_with('"')) return mismatch(*this, "a string", json);
    value = string_in(json);
    return true;
}

bool JsonReader::time(std::string_view json, std::int64_t us_per_unit, std::int64_t& units) {
    std::string moment = json.starts_with('"') ? string_in(json) : "";
    // The parser would truncate the fraction to milliseconds.
    std::string fraction;
    if (const std::size_t dot = moment.find('.'); dot != std::string::npos) {
        fraction =
            moment.substr(dot + 1, moment.find_first_not_of("0123456789", dot + 1) - dot - 1);
        moment.erase(dot, fraction.size() + 1);
    }
    auto ms = parse_rfc3339(moment);
    if (!ms) ms = parse_rfc3339(moment + ":00");  // SQL omits the minutes of a whole-hour offset.
    if (!ms || !moment.contains(':')) return mismatch(*this, "a timestamp with an offset", json);
    fraction.resize(6, '0');  // Go and Java write nanoseconds, but TIMESTAMPTZ has microseconds.
    const std::int64_t us = *ms * 1000 + parse_prefix<std::int64_t>(fraction);
    units = us / us_per_unit;
    if (us % us_per_unit == 0) return true;
    return mismatch(*this, "a timestamp in units of " + std::to_string(us_per_unit) + " us", json);
}

bool JsonReader::children(std::string_view json, char bracket, Children& found) {
    if (!json.starts_with(bracket))
        return mismatch(*this, bracket == '[' ? "an array" : "an object", json);
    JsonChildren rest(json);
    while (const auto child = rest.next())
        found.emplace_back(bracket == '[' ? "" : string_in(child->key), child->value);
    return true;
}

bool JsonReader::within(std::string_view name) {
    problem = hosting::bounded(name, 80) + ": " + problem;
    return false;
}

std::string_view JsonReader::find(const Children& members, std::string_view name) {
    const auto found = std::find_if(members.rbegin(), members.rend(),
                                    [&](const auto& member) { return member.first == name; });
    return found == members.rend() ? "null" : found->second;
}

}  // namespace sdk

}  // namespace dlog
