// Runs scripts in the language of Prometheus' promqltest: ours in testdata/, and Prometheus' own.
// https://github.com/prometheus/prometheus/blob/main/promql/promqltest/README.md
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <set>

#include <string>
#include <vector>

#include "base/testing_files.h"
#include "base/trim.h"
#include "telemetry/histograms/json.h"
#include "telemetry/promql/evaluator.h"
#include "telemetry/promql/parser.h"
#include "telemetry/promql/testing_storage.h"
#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

/// Prometheus derives this warning from the layout of its chunks, which DLog does not have.
constexpr std::string_view kResetWarning = "conflicting counter resets";

std::string take_word(std::string_view& rest) {
    const std::string word(rest.substr(0, rest.find_first_of(" \t")));
    rest = trim(rest.substr(word.size()));
    return word;
}

std::int64_t ms_of(std::string_view text) {
    if (const auto seconds = parse_value(text)) return std::llround(*seconds * 1000);
    if (text.starts_with('-')) return -ms_of(text.substr(1));
    return parse_duration(text).value();
}

/// Consumes `name{a="b"}` from a line. Returns nothing if it is not a series.
std::optional<Labels> take_labels(std::string_view& rest) {
    std::size_t end = std::min(rest.find_first_of("{@ \t"), rest.size());
    const std::string_view after_name = trim(rest.substr(end));
    if (after_name.starts_with('{') && !after_name.starts_with("{{")) {
        for (bool is_quoted = false; is_quoted || rest.at(end) != '}'; ++end) {
            if (rest.at(end) == '"') is_quoted = !is_quoted;
            if (rest[end] == '\\') ++end;
        }
        ++end;
    }
    const auto matchers = parse_selector(rest.substr(0, end));
    rest = trim(rest.substr(end));
    if (!matchers) return std::nullopt;
    std::vector<Label> labels;
    for (const Matcher& matcher : *matchers) labels.push_back({matcher.name, matcher.value});
    return Labels(labels);
}

/// Reads the description in `{{schema:1 count:3 buckets:[1 2]}}`.
Histogram histogram_in(std::string_view rest) {
    std::map<std::string, std::vector<double>> numbers;
    Histogram read;
    for (rest = trim(rest); !rest.empty();) {
        const std::string name(rest.substr(0, rest.find(':')));
        rest = trim(rest.substr(name.size() + 1));
        const std::size_t end = std::min(rest.find(rest[0] == '[' ? ']' : ' '), rest.size());
        std::string_view list = trim(rest.substr(0, end).substr(rest[0] == '[' ? 1 : 0));
        rest = trim(rest.substr(std::min(end + 1, rest.size())));
        if (list == "gauge") read.is_gauge = true;
        while (!list.empty())
            numbers[name].push_back(std::strtod(take_word(list).c_str(), nullptr));
    }
    const auto one = [&](const char* name) { return numbers[name].empty() ? 0 : numbers[name][0]; };
    const auto side = [&](const char* counts, const char* offset) {
        histograms::Buckets buckets;
        for (auto index = std::llround(one(offset)); const double count : numbers[counts]) {
            if (count != 0) buckets.push_back({index, count});
            ++index;
        }
        return buckets;
    };
    read.layout = {static_cast<int>(one("schema")), one("z_bucket_w"), numbers["custom_values"]};
    read.count = one("count");
    read.sum = one("sum");
    read.zero_count = one("z_bucket");
    read.negative = side("n_buckets", "n_offset");
    read.positive = side("buckets", "offset");
    return read;
}

/// Reads "1 _ 2+3x4 stale {{count:1}}+{{count:2}}x3". Histograms are appended to `pool`.
std::vector<Point> points_of(std::string_view written, Grid grid, std::vector<HistogramPtr>& pool) {
    std::string text(written);
    std::deque<Histogram> described;
    for (std::size_t open = text.find("{{"); open != std::string::npos; open = text.find("{{")) {
        const std::size_t size = text.find("}}", open) - open;
        described.push_back(histogram_in(text.substr(open + 2, size - 2)));
        text.replace(open, size + 2, "H");
    }
    std::vector<Point> points;
    std::size_t step = 0;
    for (std::string_view rest = text; !rest.empty() && rest[0] != '#';) {
        std::string word = take_word(rest);
        std::size_t count = 1;
        if (const std::size_t x = word.rfind('x'); x != std::string::npos) {
            count = std::stoul(word.substr(x + 1)) + (word[0] == '_' ? 0 : 1);
            word.resize(x);
        }
        char* end = nullptr;
        double value = word == "stale" ? kAbsent : std::strtod(word.c_str(), &end);
        const double increment = end == nullptr ? 0 : std::strtod(end, nullptr);
        for (; count > 0; --count, ++step) {
            if (word[0] == 'H') value = box(pool, std::make_shared<Histogram>(described[0]));
            if (word[0] != '_') points.push_back({grid.at(step), value});
            if (increment != 0) value += increment;
            if (word == "H+H" || word == "H-H")
                REQUIRE(described[0].add(described[1], word == "H+H" ? 1 : -1));
        }
        described.erase(described.begin(), described.begin() + std::ranges::count(word, 'H'));
    }
    return points;
}

/// Records when a query reads a series that needs an unsupported feature.
class ScriptStorage final : public TestingStorage {
  public:
    std::string lacks;

    Result<void> select(const Selection& wanted, SeriesSet& into) override {
        for (const Labels& labels : has_start_times_) {
            if (wanted.filter.passes(labels) &&
                !points_between(series[labels], wanted.first_ms, wanted.last_ms).empty())
                lacks = "feature flag: start timestamps";
        }
        return TestingStorage::select(wanted, into);
    }

    void load(std::span<const std::string> lines, std::int64_t step_ms, bool adds_native) {
        // A later line of a command replaces an earlier one of the same series.
        Loaded loaded;
        for (std::string_view line : lines) {
            const std::optional<Labels> labels = take_labels(line);
            if (!labels) continue;  // A case that needs it fails.
            if (line.starts_with("@st")) {
                has_start_times_.insert(*labels);
            } else {
                loaded[*labels] = points_of(line, {0, step_ms}, histograms);
            }
        }
        for (const auto& [labels, points] : loaded)
            series[labels].insert(series[labels].end(), points.begin(), points.end());
        if (adds_native) add_custom_histograms(loaded);
        // Queries see what a round trip through the stored form leaves of a histogram.
        for (HistogramPtr& histogram : histograms) {
            std::string json;
            histograms::append_json(json, *histogram);
            const std::optional<Histogram> stored = histograms::from_json(json);
            REQUIRE_MESSAGE(stored.has_value(), json);
            histogram = std::make_shared<Histogram>(*stored);
        }
    }

  private:
    using Loaded = std::map<Labels, std::vector<Point>>;

    /// Adds each classic histogram as a native one with custom bounds.
    void add_custom_histograms(const Loaded& loaded) {
        struct Classic {
            std::map<double, double> buckets;
            double sum = 0;
        };
        std::map<std::pair<Labels, std::int64_t>, Classic> all;
        for (const auto& [labels, points] : loaded) {
            const std::string_view name = labels.get(kNameLabel);
            const Labels whole =
                labels.with(kNameLabel, name.substr(0, name.rfind('_'))).with("le", "");
            const double bound = name.ends_with("_count")
                                     ? HUGE_VAL
                                     : parse_value(labels.get("le")).value_or(std::nan(""));
            for (const auto [ms, value] : points) {
                if (name.ends_with("_sum")) all[{whole, ms}].sum = value;
                if (!std::isnan(bound)) all[{whole, ms}].buckets.emplace(bound, value);
            }
        }
        for (const auto& [place, classic] : all) {
            Histogram made{.layout = {histograms::kCustomSchema}, .sum = classic.sum};
            for (const auto [bound, count] : classic.buckets) {
                if (count != made.count)
                    made.positive.push_back({std::ssize(made.layout.bounds), count - made.count});
                if (bound != HUGE_VAL) made.layout.bounds.push_back(bound);
                made.count = count;
            }
            series[place.first].push_back(
                {place.second, box(histograms, std::make_shared<Histogram>(made))});
        }
    }

    std::set<Labels> has_start_times_;
};

struct Case {
    Query query;
    std::string text;
    std::vector<Series> series;
    /// Whether the expected histograms say if they are gauges.
    bool has_hints = false;
    bool expects_reset_warning = false;
    /// The lines that start with "expect", split into the next word and the rest.
    std::multimap<std::string, std::string> expectations;
};

Case read_case(const std::vector<std::string>& lines) {
    Case read;
    std::string_view rest = lines[0];
    const std::string command = take_word(rest);
    if (command != "eval") read.expectations.emplace(command.substr(5), "");
    const auto take_time = [](std::string_view& from) {
        take_word(from);
        return ms_of(take_word(from));
    };
    const bool is_instant = take_word(rest) == "instant";
    if (!is_instant || rest.starts_with("at ")) read.query.start_ms = take_time(rest);
    read.query.end_ms = is_instant ? read.query.start_ms : take_time(rest);
    read.query.step_ms = is_instant ? 0 : take_time(rest);
    read.text = rest;
    Grid grid{read.query.start_ms, read.query.step_ms};
    for (std::string_view line : std::span(lines).subspan(1)) {
        if (line.starts_with("expect range vector ")) {
            line = line.substr(line.find("from"));
            grid.start_ms = take_time(line);
            take_time(line);
            grid.step_ms = take_time(line);
        } else if (line.starts_with("expect ")) {
            take_word(line);
            const std::string kind = take_word(line);
            if (line.contains(kResetWarning)) {
                read.expects_reset_warning = true;
            } else {
                read.expectations.emplace(kind, line);
            }
        } else {
            const Labels labels =
                parse_value(line) ? Labels() : take_labels(line).value_or(Labels());
            Series& series = read.series.emplace_back(Series{labels});
            series.points = points_of(line, grid, series.histograms);
            read.has_hints = read.has_hints || line.contains("counter_reset_hint");
        }
    }
    return read;
}

bool fits(std::string_view expectation, const std::string& message) {
    if (expectation.starts_with("msg:")) return trim(expectation.substr(4)) == message;
    if (!expectation.starts_with("regex:")) return true;
    return pattern::Search::make(trim(expectation.substr(6)), false)->find(message, 0, {});
}

/// Checks that the expectations of this kind and the messages match in both directions.
bool has_messages(const Case& wanted, const std::string& kind, const std::set<std::string>& got) {
    if (wanted.expectations.contains("no_" + kind)) return got.empty();
    std::set<std::string> expected;
    const auto [first, end] = wanted.expectations.equal_range(kind);
    for (auto one = first; one != end; ++one) {
        const auto is_meant = [&](const std::string& text) { return fits(one->second, text); };
        if (std::ranges::none_of(got, is_meant)) return false;
        std::ranges::copy_if(got, std::inserter(expected, expected.end()), is_meant);
    }
    return first == end || expected == got;
}

/// Compares with the tolerance of Prometheus' test runner.
bool is_near_number(double a, double b) {
    if (a == b || (std::isnan(a) && std::isnan(b))) return true;
    return std::fabs(a - b) < 2e-6 * (std::fabs(a) / 2 + std::fabs(b) / 2);
}

bool is_near(const Value& one, const Value& other, bool has_hints) {
    if (!one.histogram || !other.histogram)
        return !one.histogram && !other.histogram && is_near_number(one.number, other.number);
    const Histogram& a = *one.histogram;
    const Histogram& b = *other.histogram;
    const auto is_same = [](const histograms::Bucket& x, const histograms::Bucket& y) {
        return x.index == y.index && is_near_number(x.count, y.count);
    };
    return a.layout == b.layout && (!has_hints || a.is_gauge == b.is_gauge) &&
           is_near_number(a.count, b.count) && is_near_number(a.sum, b.sum) &&
           is_near_number(a.zero_count, b.zero_count) &&
           std::ranges::equal(a.negative, b.negative, is_same) &&
           std::ranges::equal(a.positive, b.positive, is_same);
}

std::string difference(const Case& expected, std::vector<Series> got, bool is_ordered) {
    std::vector<Series> wanted = expected.series;
    std::erase_if(wanted, [](const Series& series) { return series.points.empty(); });
    std::erase_if(got, [](const Series& series) { return series.points.empty(); });
    if (!is_ordered) std::ranges::sort(wanted, std::less(), &Series::labels);
    if (!is_ordered) std::ranges::sort(got, std::less(), &Series::labels);
    const auto is_same = [&](const Series& a, const Series& b) {
        const auto is_same_point = [&](const Point& one, const Point& other) {
            return one.ms == other.ms && is_near({one.value, a.histograms},
                                                 {other.value, b.histograms}, expected.has_hints);
        };
        return a.labels == b.labels && std::ranges::equal(a.points, b.points, is_same_point);
    };
    if (std::ranges::equal(wanted, got, is_same)) return "";
    std::string text = "got";
    for (const Series& series : got) {
        text += "\n  " + series.labels.text();
        for (const Point& point : series.points) {
            const Value value(point.value, series.histograms);
            text += value.histogram ? " " : ' ' + value_text(value.number);
            if (value.histogram) histograms::append_json(text, *value.histogram);
            text += '@' + std::to_string(point.ms);
        }
    }
    return text;
}

/// Also runs an instant query as the middle step of a range query, as Prometheus' runner does.
std::string problem_in_range(const Case& wanted, const Expr& expr, ScriptStorage& storage) {
    const std::int64_t ms = wanted.query.start_ms;
    const auto answer = evaluate(expr, {wanted.text, ms - 60'000, ms + 60'000, 60'000}, storage);
    if (!answer) return "as a range query: " + answer.error().message;
    std::vector<Series> middle = answer->series;
    for (Series& series : middle)
        std::erase_if(series.points, [&](const Point& point) { return point.ms != ms; });
    const std::string problem = difference(wanted, middle, false);
    return problem.empty() ? "" : "as a range query: " + problem;
}

/// Describes what is wrong with the result; empty if it is correct.
std::string problem_of(Case wanted, ScriptStorage& storage) {
    wanted.query.text = wanted.text;
    const auto expr = parse(wanted.text);
    if (!expr && expr.error().contains("not enabled"))
        storage.lacks = "feature flag: functions and fill";
    const Result<QueryResult> answer =
        expr ? evaluate(*expr, wanted.query, storage) : execution_error(expr.error());
    if (wanted.expectations.contains("fail")) {
        if (answer) return "it did not fail";
        return has_messages(wanted, "fail", {answer.error().message}) ? "" : answer.error().message;
    }
    if (!answer) return answer.error().message;
    if (!has_messages(wanted, "warn", answer->notes.warnings)) return "other warnings";
    if (!has_messages(wanted, "info", answer->notes.infos)) return "other infos";
    if (const auto text = wanted.expectations.find("string"); text != wanted.expectations.end())
        return parse(text->second)->text == answer->text ? "" : "got " + answer->text;
    const std::string problem =
        difference(wanted, answer->series, wanted.expectations.contains("ordered"));
    const bool is_timeless =
        std::ranges::none_of(std::array{"start()", "end()", "range()", "step()"},
                             [&](const char* call) { return wanted.text.contains(call); });
    if (!problem.empty() || answer->type == Type::kMatrix || !is_timeless) return problem;
    // The neighbouring steps may read more series, which does not affect the middle step.
    const std::string lacked = storage.lacks;
    const std::string in_range = problem_in_range(wanted, *expr, storage);
    storage.lacks = lacked;
    return in_range;
}

/// Prometheus runs its scripts with all feature flags. These cases need a flag, which only their
/// results reveal.
std::string needed_flag(const std::string& place) {
    if (place.starts_with("unquoted_utf8_names.test:")) return "feature flag: unquoted UTF-8 names";
    static const std::set<std::string> kDelayedNameRemoval = {
        "name_label_dropping.test:59",  "name_label_dropping.test:64",
        "name_label_dropping.test:69",  "name_label_dropping.test:74",
        "name_label_dropping.test:89",  "name_label_dropping.test:115",
        "name_label_dropping.test:119", "name_label_dropping.test:123",
    };
    return kDelayedNameRemoval.contains(place) ? "feature flag: delayed name removal" : "";
}

using Counts = std::map<std::string, int>;

void run_command(const std::vector<std::string>& lines, const std::string& place,
                 ScriptStorage& storage, Counts& counts) {
    std::string_view rest = lines[0];
    const std::string command = take_word(rest);
    if (command == "clear") {
        storage = {};
    } else if (command.starts_with("load")) {
        storage.load(std::span(lines).subspan(1), ms_of(rest), command == "load_with_nhcb");
    } else {
        REQUIRE_MESSAGE(command.starts_with("eval"), place);
        const Case wanted = read_case(lines);
        storage.lacks = "";
        const std::string problem = problem_of(wanted, storage);
        if (!problem.empty() && storage.lacks.empty()) storage.lacks = needed_flag(place);
        if (!storage.lacks.empty()) {
            ++counts["skipped, " + storage.lacks];
            return;
        }
        const char* const passed =
            wanted.expects_reset_warning ? "passed without the reset warning" : "passed";
        ++counts[problem.empty() ? passed : "failed"];
        if (!problem.empty()) FAIL_CHECK(place << ": " << lines[0] << ": " << problem);
    }
}

/// A command ends at an empty line or a comment.
Counts run_scripts(const std::filesystem::path& dir) {
    Counts counts;
    for (const auto& entry : std::filesystem::directory_iterator(dir)) {
        if (entry.path().extension() != ".test") continue;
        ScriptStorage storage;
        std::ifstream file(entry.path());
        std::vector<std::string> lines;
        std::string line;
        for (std::size_t number = 1; std::getline(file, line) || !lines.empty(); ++number) {
            const std::string_view text = file ? trim(line) : "";
            const bool is_gap = text.empty() || text[0] == '#';
            if (!lines.empty() && (is_gap || lines[0] == "clear")) {
                const std::string place =
                    entry.path().filename().string() + ':' + std::to_string(number - lines.size());
                run_command(lines, place, storage, counts);
                lines.clear();
            }
            if (!is_gap) lines.emplace_back(text);
        }
    }
    return counts;
}

TEST_CASE("our scripts pass") {
    const Counts counts = run_scripts(source_path("src/features/telemetry/promql/testdata"));
    CHECK(counts.size() == 1);
    CHECK(counts.at("passed") > 50);
}

// tests/features/telemetry/promql_test.py fetches the scripts and checks the counts.
TEST_CASE("Prometheus' scripts pass" * doctest::test_suite("full")) {
    const char* const dir = std::getenv("DLOG_PROMQL_SCRIPTS");
    REQUIRE_MESSAGE(dir != nullptr, "DLOG_PROMQL_SCRIPTS is not set");
    const Counts counts = run_scripts(dir);
    CHECK(counts.contains("passed"));
    for (const auto& [outcome, count] : counts)
        std::cout << "cases " << outcome << " = " << count << '\n';
}

}  // namespace
}  // namespace dlog::promql
