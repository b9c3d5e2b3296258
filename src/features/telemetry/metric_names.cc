#include "telemetry/metric_names.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/trim.h"
#include "base/utf8.h"

namespace dlog::telemetry {

namespace {

using Translation = std::pair<std::string_view, std::string_view>;

constexpr Translation kUnits[] = {
    {"d", "days"},         {"h", "hours"},         {"min", "minutes"},
    {"s", "seconds"},      {"ms", "milliseconds"}, {"us", "microseconds"},
    {"ns", "nanoseconds"}, {"By", "bytes"},        {"KiBy", "kibibytes"},
    {"MiBy", "mebibytes"}, {"GiBy", "gibibytes"},  {"TiBy", "tebibytes"},
    {"kBy", "kilobytes"},  {"KBy", "kilobytes"},   {"MBy", "megabytes"},
    {"GBy", "gigabytes"},  {"TBy", "terabytes"},   {"m", "meters"},
    {"V", "volts"},        {"A", "amperes"},       {"J", "joules"},
    {"W", "watts"},        {"g", "grams"},         {"Cel", "celsius"},
    {"Hz", "hertz"},       {"%", "percent"},       {"1", ""}};
constexpr Translation kPerUnits[] = {{"s", "second"}, {"m", "minute"}, {"h", "hour"}, {"d", "day"},
                                     {"w", "week"},   {"mo", "month"}, {"y", "year"}};

/// Splits the text into words at "_" and at characters that are invalid in a metric name.
std::vector<std::string> words_of(std::string_view text) {
    std::vector<std::string> words;
    bool is_in_word = false;
    for (const char c : text) {
        const bool is_allowed = is_alphanumeric(c) || c == ':';
        if (is_allowed && !is_in_word) words.emplace_back();
        if (is_allowed) words.back() += c;
        is_in_word = is_allowed;
    }
    return words;
}

/// A unit in braces, such as "{request}", is only an annotation.
std::string translate(std::span<const Translation> translations, std::string_view unit) {
    if (unit.contains('{')) return {};
    unit = trim(unit, " ");
    const auto found = std::ranges::find(translations, unit, &Translation::first);
    return joined(words_of(found == translations.end() ? unit : found->second), "_");
}

/// Translates the parts before and after a slash, and omits empty ones.
std::vector<std::string> unit_words(std::string_view unit) {
    const std::size_t slash = std::min(unit.find('/'), unit.size());
    std::vector<std::string> words = {translate(kUnits, unit.substr(0, slash))};
    const std::string per =
        slash == unit.size() ? "" : translate(kPerUnits, unit.substr(slash + 1));
    if (!per.empty()) words.push_back("per_" + per);
    std::erase(words, "");
    return words;
}

void move_to_end(std::vector<std::string>& words, const std::string& word) {
    std::erase(words, word);
    words.push_back(word);
}

}  // namespace

std::string prometheus_unit(std::string_view unit) {
    return joined(unit_words(unit), "_");
}

std::string prometheus_name(std::string_view name, std::string_view unit, MetricType type) {
    std::vector<std::string> words = words_of(name);
    if (words.empty()) return {};
    for (std::string& word : unit_words(unit)) {
        if (std::ranges::find(words, word) == words.end()) words.push_back(std::move(word));
    }
    if (type == MetricType::kCounter) move_to_end(words, "total");
    if (type == MetricType::kGauge && unit == "1") move_to_end(words, "ratio");
    return (is_digit(words.front().front()) ? "_" : "") + joined(words, "_");
}

std::string prometheus_label(std::string_view key) {
    std::string name = !key.empty() && is_digit(key.front()) ? "key_" : "";
    for (const char c : key) {
        if (begins_character(c)) name += is_alphanumeric(c) ? c : '_';
    }
    // Prometheus also reserves names that start with a single underscore.
    return name.starts_with('_') && !name.starts_with("__") ? "key" + name : name;
}

}  // namespace dlog::telemetry
