#include "graphs/cypher/functions.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <numbers>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "graphs/cypher/operators.h"
#include "graphs/cypher/temporal_functions.h"
#include "graphs/cypher/text_functions.h"

namespace dlog::cypher {

namespace {

std::unexpected<Error> wrong_value(std::string_view function, const Value& value) {
    return fail(Reason::kInvalidArgumentValue, 0,
                std::string(function) + "() does not take " + std::string(describe(value.kind())));
}

// ---- Elements and paths

Result<Value> labels(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kNode) return wrong_value("labels", all[0]);
    DLOG_TRY(properties_of(all[0]));  // fails if the node has been deleted
    List names;
    for (const std::string& label : all[0].node()->labels) names.emplace_back(label);
    return Value(std::move(names));
}

Result<Value> type(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kRelationship) return wrong_value("type", all[0]);
    return Value(all[0].relationship()->type);
}

Result<Value> id(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() == Kind::kNode) return Value(all[0].node()->id);
    if (all[0].kind() == Kind::kRelationship) return Value(all[0].relationship()->id);
    return wrong_value("id", all[0]);
}

Result<Value> start_node(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kRelationship) return wrong_value("startNode", all[0]);
    return Value(all[0].relationship()->from);
}

Result<Value> end_node(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kRelationship) return wrong_value("endNode", all[0]);
    return Value(all[0].relationship()->to);
}

Result<Value> keys(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY_ASSIGN(const Map* const properties, properties_of(all[0]));
    List names;
    for (const auto& [name, value] : *properties) names.emplace_back(name);
    return Value(std::move(names));
}

Result<Value> properties(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY_ASSIGN(const Map* const found, properties_of(all[0]));
    return Value(*found);
}

Result<Value> nodes(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kPath) return wrong_value("nodes", all[0]);
    List list;
    for (const NodePtr& node : all[0].path().nodes) list.emplace_back(node);
    return Value(std::move(list));
}

Result<Value> relationships(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kPath) return wrong_value("relationships", all[0]);
    List list;
    for (const RelationshipPtr& each : all[0].path().relationships) list.emplace_back(each);
    return Value(std::move(list));
}

Result<Value> length(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kPath) return wrong_value("length", all[0]);
    return Value(static_cast<std::int64_t>(all[0].path().relationships.size()));
}

// ---- Lists

Result<Value> size(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() == Kind::kList) return Value(static_cast<std::int64_t>(all[0].list().size()));
    if (all[0].kind() == Kind::kString)
        return Value(static_cast<std::int64_t>(count_characters(all[0].text())));
    return wrong_value("size", all[0]);
}

template <bool kIsLast>
Result<Value> end_of_list(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kList) return wrong_value(kIsLast ? "last" : "head", all[0]);
    const List& list = all[0].list();
    if (list.empty()) return Value();
    return kIsLast ? list.back() : list.front();
}

Result<Value> tail(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() != Kind::kList) return wrong_value("tail", all[0]);
    const List& list = all[0].list();
    return Value(list.empty() ? List() : List(list.begin() + 1, list.end()));
}

Result<Value> reverse(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() == Kind::kString) return Value(reverse_characters(all[0].text()));
    if (all[0].kind() != Kind::kList) return wrong_value("reverse", all[0]);
    return Value(List(all[0].list().rbegin(), all[0].list().rend()));
}

Result<Value> range(Arguments all, const Environment& /*environment*/) {
    for (const Value& each : all)
        if (each.kind() != Kind::kInteger)
            return fail(Reason::kInvalidArgumentType, 0,
                        "range() takes integers, not " + std::string(describe(each.kind())));
    const std::int64_t from = all[0].integer();
    const std::int64_t to = all[1].integer();
    const std::int64_t step = all.size() > 2 ? all[2].integer() : 1;
    if (step == 0) return fail(Reason::kNumberOutOfRange, 0, "the step of range() must not be 0");
    List list;
    for (std::int64_t at = from; step > 0 ? at <= to : at >= to;) {
        if (list.size() == kListMax) return list_too_long();
        list.emplace_back(at);
        if (__builtin_add_overflow(at, step, &at)) break;
    }
    return Value(std::move(list));
}

// ---- Conversions

Result<Value> to_integer(Arguments all, const Environment& /*environment*/) {
    const Value& value = all[0];
    if (value.kind() == Kind::kInteger) return value;
    if (value.kind() == Kind::kBoolean) return Value(std::int64_t{value.boolean() ? 1 : 0});
    double number = 0;
    if (value.kind() == Kind::kString) {
        const std::string_view text = dlog::trim(value.text(), kWhitespace);
        if (const auto whole = parse_as<std::int64_t>(text)) return Value(*whole);
        if (!parse_into(text, number)) return Value();
    } else if (value.kind() == Kind::kFloat) {
        number = value.number();
    } else {
        return wrong_value("toInteger", value);
    }
    // NaN and values outside the int64 range convert to null.
    if (!(number >= -0x1p63 && number < 0x1p63)) return Value();
    return Value(static_cast<std::int64_t>(number));
}

Result<Value> to_float(Arguments all, const Environment& /*environment*/) {
    if (all[0].is_number()) return Value(all[0].number());
    if (all[0].kind() != Kind::kString) return wrong_value("toFloat", all[0]);
    const auto number = parse_as<double>(dlog::trim(all[0].text(), kWhitespace));
    return number ? Value(*number) : Value();
}

Result<Value> to_boolean(Arguments all, const Environment& /*environment*/) {
    if (all[0].kind() == Kind::kBoolean) return all[0];
    if (all[0].kind() == Kind::kInteger) return Value(all[0].integer() != 0);
    if (all[0].kind() != Kind::kString) return wrong_value("toBoolean", all[0]);
    const std::string text = lower_ascii(dlog::trim(all[0].text(), kWhitespace));
    return text == "true" ? Value(true) : text == "false" ? Value(false) : Value();
}

Result<Value> to_text(Arguments all, const Environment& /*environment*/) {
    auto text = text_of(all[0]);
    if (!text) return wrong_value("toString", all[0]);
    return Value(*std::move(text));
}

Result<Value> coalesce(Arguments all, const Environment& /*environment*/) {
    for (const Value& each : all)
        if (!each.is_null()) return each;
    return Value();
}

Result<Value> exists(Arguments all, const Environment& /*environment*/) {
    return Value(!all[0].is_null());
}

// ---- Numbers

Result<Value> absolute(Arguments all, const Environment& /*environment*/) {
    if (!all[0].is_number()) return wrong_value("abs", all[0]);
    if (all[0].kind() == Kind::kFloat) return Value(std::abs(all[0].number()));
    if (all[0].integer() == INT64_MIN)
        return fail(Reason::kNumberOutOfRange, 0, "the result does not fit in 64 bits");
    return Value(std::abs(all[0].integer()));
}

Result<Value> sign(Arguments all, const Environment& /*environment*/) {
    if (!all[0].is_number()) return wrong_value("sign", all[0]);
    const double number = all[0].number();
    return Value(std::int64_t{number > 0 ? 1 : number < 0 ? -1 : 0});
}

template <double (*kFunction)(double)>
Result<Value> of_number(Arguments all, const Environment& /*environment*/) {
    if (!all[0].is_number()) return wrong_value("this function", all[0]);
    return Value(kFunction(all[0].number()));
}

double round_half_up(double number) {
    return std::floor(number + 0.5);
}
double cotangent(double angle) {
    return 1 / std::tan(angle);
}
double to_degrees(double angle) {
    return angle * 180 / std::numbers::pi;
}
double to_radians(double angle) {
    return angle * std::numbers::pi / 180;
}

Result<Value> arc_tangent2(Arguments all, const Environment& /*environment*/) {
    if (!all[0].is_number() || !all[1].is_number()) return wrong_value("atan2", all[0]);
    return Value(std::atan2(all[0].number(), all[1].number()));
}

Result<Value> euler(Arguments /*all*/, const Environment& /*environment*/) {
    return Value(std::numbers::e);
}
Result<Value> pi(Arguments /*all*/, const Environment& /*environment*/) {
    return Value(std::numbers::pi);
}
Result<Value> random(Arguments /*all*/, const Environment& environment) {
    return Value(environment.random ? environment.random() : 0.5);
}

// ---- Dates and times

template <TemporalKind kKind>
Result<Value> temporal(Arguments all, const Environment& environment) {
    if (all.empty()) return Value(moment_as(kKind, environment.now_seconds, environment.now_nanos));
    return make_temporal(kKind, all[0], environment.zones);
}

template <TemporalKind kKind>
Result<Value> truncated(Arguments all, const Environment& environment) {
    if (all[0].kind() != Kind::kString) return wrong_value("truncate", all[0]);
    const Temporal now = moment_as(kKind, environment.now_seconds, environment.now_nanos);
    if (all.size() > 1 && all[1].kind() != Kind::kTemporal) return wrong_value("truncate", all[1]);
    if (all.size() > 2 && all[2].kind() != Kind::kMap) return wrong_value("truncate", all[2]);
    return truncate(kKind, all[0].text(), all.size() > 1 ? all[1].temporal() : now,
                    all.size() > 2 ? all[2].map() : Map(), environment.zones);
}

Result<Value> duration(Arguments all, const Environment& /*environment*/) {
    return make_duration(all[0]);
}

template <Between kUnits>
Result<Value> duration_between(Arguments all, const Environment& environment) {
    for (const Value& each : all)
        if (each.kind() != Kind::kTemporal) return wrong_value("duration.between", each);
    DLOG_TRY_ASSIGN(const Duration length,
                    between(all[0].temporal(), all[1].temporal(), kUnits, environment.zones));
    return Value(length);
}

Result<Value> from_epoch(Arguments all, const Environment& /*environment*/) {
    for (const Value& each : all)
        if (each.kind() != Kind::kInteger) return wrong_value("datetime.fromEpoch", each);
    const std::int64_t nanos = all[1].integer();
    constexpr std::int64_t kSecondsMax = 10'000'000'000'000;
    const std::int64_t seconds = all[0].integer();
    if (seconds < -kSecondsMax || seconds > kSecondsMax || nanos < 0 || nanos >= kNanosPerSecond)
        return fail(Reason::kNumberOutOfRange, 0,
                    "the epoch seconds or nanoseconds are out of range");
    return Value(moment_as(TemporalKind::kDateTime, seconds, nanos));
}

Result<Value> from_epoch_millis(Arguments all, const Environment& environment) {
    if (all[0].kind() != Kind::kInteger) return wrong_value("datetime.fromEpochMillis", all[0]);
    const std::int64_t millis = all[0].integer();
    const std::int64_t rest = (millis % 1000 + 1000) % 1000;
    const std::array parts = {Value(floor_divide(millis, 1000)), Value(rest * 1'000'000)};
    return from_epoch(parts, environment);
}

Result<Value> timestamp(Arguments /*all*/, const Environment& environment) {
    return Value(environment.now_seconds * 1000 + environment.now_nanos / 1'000'000);
}

constexpr Types kPaths = types({Type::kPath});

/// Sorted by name.
constexpr std::array kFunctions = {
    Function{"abs", 1, 1, Type::kAny, 0, false, absolute},
    Function{"acos", 1, 1, Type::kFloat, 0, false, of_number<std::acos>},
    Function{"asin", 1, 1, Type::kFloat, 0, false, of_number<std::asin>},
    Function{"atan", 1, 1, Type::kFloat, 0, false, of_number<std::atan>},
    Function{"atan2", 2, 2, Type::kFloat, 0, false, arc_tangent2},
    Function{"ceil", 1, 1, Type::kFloat, 0, false, of_number<std::ceil>},
    Function{"coalesce", 1, 255, Type::kAny, 0, true, coalesce},
    Function{"cos", 1, 1, Type::kFloat, 0, false, of_number<std::cos>},
    Function{"cot", 1, 1, Type::kFloat, 0, false, of_number<cotangent>},
    Function{"date", 0, 1, Type::kDate, 0, false, temporal<TemporalKind::kDate>},
    Function{"date.truncate", 1, 3, Type::kDate, 0, false, truncated<TemporalKind::kDate>},
    Function{"datetime", 0, 1, Type::kTemporal, 0, false, temporal<TemporalKind::kDateTime>},
    Function{"datetime.fromepoch", 2, 2, Type::kTemporal, 0, false, from_epoch},
    Function{"datetime.fromepochmillis", 1, 1, Type::kTemporal, 0, false, from_epoch_millis},
    Function{"datetime.truncate", 1, 3, Type::kTemporal, 0, false,
             truncated<TemporalKind::kDateTime>},
    Function{"degrees", 1, 1, Type::kFloat, 0, false, of_number<to_degrees>},
    Function{"duration", 1, 1, Type::kDuration, 0, false, duration},
    Function{"duration.between", 2, 2, Type::kDuration, 0, false, duration_between<Between::kAll>},
    Function{"duration.indays", 2, 2, Type::kDuration, 0, false, duration_between<Between::kDays>},
    Function{"duration.inmonths", 2, 2, Type::kDuration, 0, false,
             duration_between<Between::kMonths>},
    Function{"duration.inseconds", 2, 2, Type::kDuration, 0, false,
             duration_between<Between::kSeconds>},
    Function{"e", 0, 0, Type::kFloat, 0, false, euler},
    Function{"endnode", 1, 1, Type::kNode, types({Type::kRelationship}), false, end_node},
    Function{"exists", 1, 1, Type::kBoolean, 0, true, exists},
    Function{"exp", 1, 1, Type::kFloat, 0, false, of_number<std::exp>},
    Function{"floor", 1, 1, Type::kFloat, 0, false, of_number<std::floor>},
    Function{"head", 1, 1, Type::kAny, types({Type::kList}), false, end_of_list<false>},
    Function{"id", 1, 1, Type::kInteger, types({Type::kNode, Type::kRelationship}), false, id},
    Function{"keys", 1, 1, Type::kList, kElements, false, keys},
    Function{"labels", 1, 1, Type::kList, types({Type::kNode}), false, labels},
    Function{"last", 1, 1, Type::kAny, types({Type::kList}), false, end_of_list<true>},
    Function{"left", 2, 2, Type::kString, 0, false, left},
    Function{"length", 1, 1, Type::kInteger, kPaths, false, length},
    Function{"localdatetime", 0, 1, Type::kTemporal, 0, false,
             temporal<TemporalKind::kLocalDateTime>},
    Function{"localdatetime.truncate", 1, 3, Type::kTemporal, 0, false,
             truncated<TemporalKind::kLocalDateTime>},
    Function{"localtime", 0, 1, Type::kTemporal, 0, false, temporal<TemporalKind::kLocalTime>},
    Function{"localtime.truncate", 1, 3, Type::kTemporal, 0, false,
             truncated<TemporalKind::kLocalTime>},
    Function{"log", 1, 1, Type::kFloat, 0, false, of_number<std::log>},
    Function{"log10", 1, 1, Type::kFloat, 0, false, of_number<std::log10>},
    Function{"ltrim", 1, 1, Type::kString, 0, false, trim_left},
    Function{"nodes", 1, 1, Type::kList, kPaths, false, nodes},
    Function{"pi", 0, 0, Type::kFloat, 0, false, pi},
    Function{"properties", 1, 1, Type::kMap, kElements, false, properties},
    Function{"radians", 1, 1, Type::kFloat, 0, false, of_number<to_radians>},
    Function{"rand", 0, 0, Type::kFloat, 0, false, random},
    Function{"range", 2, 3, Type::kList, 0, false, range},
    Function{"relationships", 1, 1, Type::kList, kPaths, false, relationships},
    Function{"replace", 3, 3, Type::kString, 0, false, replace},
    Function{"reverse", 1, 1, Type::kAny, 0, false, reverse},
    Function{"right", 2, 2, Type::kString, 0, false, right},
    Function{"round", 1, 1, Type::kFloat, 0, false, of_number<round_half_up>},
    Function{"rtrim", 1, 1, Type::kString, 0, false, trim_right},
    Function{"sign", 1, 1, Type::kInteger, 0, false, sign},
    Function{"sin", 1, 1, Type::kFloat, 0, false, of_number<std::sin>},
    Function{"size", 1, 1, Type::kInteger, types({Type::kList, Type::kString}), false, size},
    Function{"split", 2, 2, Type::kList, 0, false, split},
    Function{"sqrt", 1, 1, Type::kFloat, 0, false, of_number<std::sqrt>},
    Function{"startnode", 1, 1, Type::kNode, types({Type::kRelationship}), false, start_node},
    Function{"substring", 2, 3, Type::kString, 0, false, substring},
    Function{"tail", 1, 1, Type::kList, types({Type::kList}), false, tail},
    Function{"tan", 1, 1, Type::kFloat, 0, false, of_number<std::tan>},
    Function{"time", 0, 1, Type::kTemporal, 0, false, temporal<TemporalKind::kTime>},
    Function{"time.truncate", 1, 3, Type::kTemporal, 0, false, truncated<TemporalKind::kTime>},
    Function{"timestamp", 0, 0, Type::kInteger, 0, false, timestamp},
    Function{"toboolean", 1, 1, Type::kBoolean, 0, false, to_boolean},
    Function{"tofloat", 1, 1, Type::kFloat, 0, false, to_float},
    Function{"tointeger", 1, 1, Type::kInteger, 0, false, to_integer},
    Function{"tolower", 1, 1, Type::kString, 0, false, to_lower},
    Function{"tostring", 1, 1, Type::kString, 0, false, to_text},
    Function{"toupper", 1, 1, Type::kString, 0, false, to_upper},
    Function{"trim", 1, 1, Type::kString, 0, false, trim},
    Function{"type", 1, 1, Type::kString, types({Type::kRelationship}), false, type},
};
static_assert(std::ranges::is_sorted(kFunctions, {}, &Function::name));

}  // namespace

const Function* find_function(std::string_view name) {
    // All clocks return the same time within a query, so date.transaction() equals date().
    for (const std::string_view clock : {".transaction", ".statement", ".realtime"})
        if (name.ends_with(clock) && temporal_kind(name.substr(0, name.size() - clock.size())))
            name.remove_suffix(clock.size());
    const auto* const found = std::ranges::lower_bound(kFunctions, name, {}, &Function::name);
    return found == kFunctions.end() || found->name != name ? nullptr : found;
}

}  // namespace dlog::cypher
