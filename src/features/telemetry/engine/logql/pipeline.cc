#include "telemetry/engine/logql/pipeline.h"

#include <algorithm>
#include <string>
#include <variant>

#include "telemetry/engine/logql/extractors.h"
#include "telemetry/engine/logql/values.h"

namespace dlog::logql {

namespace {

bool run(const LabelFilter& filter, Line& line);

bool run(const Matcher& matcher, Line& line) {
    return matcher.matches(line.label(matcher.name));
}

/// An unparsable value sets the error label, and the line passes. Only a filter on `__error__`
/// removes it (LogQL's documentation, "Label filter expression").
bool run(const Comparison& comparison, Line& line) {
    if (!line.label(kErrorLabel).empty()) return true;
    const std::string_view text = line.label(comparison.name);
    if (text.empty()) return false;
    const auto number = parse_quantity(text, comparison.unit);
    if (number) return compute(comparison.sign, *number, comparison.number) != 0;
    line.fail("LabelFilterErr", "the value of " + comparison.name + " cannot be compared");
    return true;
}

bool run(const Junction& junction, Line& line) {
    const auto holds = [&line](const LabelFilter& filter) { return run(filter, line); };
    return junction.needs_all ? std::ranges::all_of(junction.filters, holds)
                              : std::ranges::any_of(junction.filters, holds);
}

bool run(const LabelFilter& filter, Line& line) {
    return std::visit([&line](const auto& test) { return run(test, line); }, filter.test);
}

bool run(const LineFilter& filter, Line& line) {
    return passes(filter, line.text());
}

bool run(const Extractor& extractor, Line& line) {
    extract(extractor, line);
    return true;
}

bool run(const LabelChoice& choice, Line& line) {
    const auto is_named = [&choice](const std::string& name, const std::string& value) {
        return std::ranges::find(choice.names, name) != choice.names.end() ||
               std::ranges::any_of(choice.matchers, [&](const Matcher& matcher) {
                   return matcher.name == name && matcher.matches(value);
               });
    };
    std::erase_if(line.labels(), [&](const Labels::value_type& label) {
        const bool is_of_error = label.first == kErrorLabel || label.first == kErrorDetailsLabel;
        if (choice.keeps && is_of_error) return false;
        return is_named(label.first, label.second) != choice.keeps;
    });
    return true;
}

bool run(const LineFormat& format, Line& line) {
    line.set_text(line.expand(format.text));
    return true;
}

bool run(const LabelFormat& format, Line& line) {
    if (format.old_name.empty()) {
        line.set(format.name, line.expand(format.value));
    } else if (const std::string value(line.label(format.old_name)); !value.empty()) {
        line.set(format.old_name, {});
        line.set(format.name, value);
    }
    return true;
}

void add_names(const LabelFilter& filter, Names& names) {
    if (const auto* const matcher = std::get_if<Matcher>(&filter.test)) {
        names.insert(matcher->name);
    } else if (const auto* const comparison = std::get_if<Comparison>(&filter.test)) {
        names.insert(comparison->name);
    } else {
        for (const LabelFilter& part : std::get<Junction>(filter.test).filters)
            add_names(part, names);
    }
}

void add_names(const gotemplate::Template& text, Names& names) {
    names.insert(text.label_names().begin(), text.label_names().end());
}

}  // namespace

bool passes(const LineFilter& filter, std::string_view text) {
    const auto has_text = [text](const std::string& wanted) { return text.contains(wanted); };
    const auto has_match = [text](const pattern::Search& each) { return each.find(text, 0, {}); };
    const bool is_found = std::ranges::any_of(filter.texts, has_text) ||
                          std::ranges::any_of(filter.patterns, has_match);
    return is_found != filter.is_negated;
}

bool run_stage(const Stage& stage, Line& line) {
    return std::visit([&line](const auto& each) { return run(each, line); }, stage);
}

void add_labels_read(const std::vector<Stage>& stages, Names& names) {
    for (const Stage& stage : stages) {
        if (const auto* const filter = std::get_if<LabelFilter>(&stage)) add_names(*filter, names);
        if (const auto* const text = std::get_if<LineFormat>(&stage)) add_names(text->text, names);
        if (const auto* const label = std::get_if<LabelFormat>(&stage)) {
            add_names(label->value, names);
            if (!label->old_name.empty()) names.insert(label->old_name);
        }
    }
}

}  // namespace dlog::logql
