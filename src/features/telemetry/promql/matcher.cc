#include "telemetry/promql/matcher.h"

#include <algorithm>

#include "base/result.h"
#include "base/sorted.h"

namespace dlog::promql {
namespace {

/// Returns the alternatives of a pattern that consists only of literals: `a|b\.c`, or `(a|b)`,
/// which Grafana generates for a variable. Returns nothing for other patterns.
std::optional<std::vector<std::string>> listed_texts(std::string_view pattern) {
    constexpr std::string_view kSpecial = "\\.+*?()|[]{}^$";
    if (pattern.starts_with('(') && pattern.ends_with(')'))
        pattern = pattern.substr(1, pattern.size() - 2);
    std::vector<std::string> texts(1);
    for (std::size_t i = 0; i < pattern.size(); ++i) {
        if (pattern[i] == '|') {
            texts.emplace_back();
        } else if (!kSpecial.contains(pattern[i])) {
            texts.back() += pattern[i];
        } else if (pattern[i] == '\\' && i + 1 < pattern.size() &&
                   kSpecial.contains(pattern[i + 1])) {
            texts.back() += pattern[++i];
        } else {
            return std::nullopt;
        }
    }
    sort_unique(texts);
    return texts;
}

}  // namespace

std::expected<pattern::Search, std::string> compile_whole(std::string_view pattern) {
    auto whole = pattern::Search::make("^(?s:" + std::string(pattern) + ")$", false);
    // Also compile the pattern alone: "a)|(b" is valid only inside the added parentheses, and an
    // error should quote the user's pattern.
    if (!whole || pattern.contains(')')) DLOG_TRY(pattern::Search::make(pattern, false));
    return whole;
}

std::expected<LabelTest, std::string> LabelTest::make(const Matcher& matcher) {
    LabelTest test;
    test.name_ = matcher.name;
    test.is_negated_ =
        matcher.kind == Matcher::Kind::kNotEqual || matcher.kind == Matcher::Kind::kNotMatches;
    if (!matcher.is_pattern()) {
        test.values_ = {matcher.value};
    } else if (auto texts = listed_texts(matcher.value)) {
        test.values_ = *std::move(texts);
    } else {
        auto compiled = compile_whole(matcher.value);
        if (!compiled) return std::unexpected("error parsing regexp: " + compiled.error());
        test.pattern_ = *std::move(compiled);
    }
    return test;
}

bool LabelTest::passes(std::string_view value) const {
    const bool is_found = pattern_ ? pattern_->find(value, 0, {})
                                   : std::binary_search(values_.begin(), values_.end(), value);
    return is_found != is_negated_;
}

std::expected<Filter, std::string> Filter::make(const Matchers& matchers) {
    Filter filter;
    for (const Matcher& matcher : matchers) {
        DLOG_TRY_ASSIGN(LabelTest test, LabelTest::make(matcher));
        filter.tests_.push_back(std::move(test));
    }
    return filter;
}

bool Filter::passes(const Labels& labels) const {
    return std::ranges::all_of(
        tests_, [&](const LabelTest& test) { return test.passes(labels.get(test.name())); });
}

bool Filter::passes_name(std::string_view name) const {
    return std::ranges::all_of(tests_, [&](const LabelTest& test) {
        return test.name() != kNameLabel || test.passes(name);
    });
}

const std::vector<std::string>* Filter::names() const {
    for (const LabelTest& test : tests_) {
        if (test.name() == kNameLabel && test.values() != nullptr) return test.values();
    }
    return nullptr;
}

}  // namespace dlog::promql
