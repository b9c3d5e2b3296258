#include "logql/pipeline.h"

#include <algorithm>
#include <string>
#include <variant>

#include "logql/extractors.h"
#include "logql/values.h"

namespace dlog::logql {

namespace {

bool run(const LabelFilter& filter, Line& line);

bool run(const Matcher& matcher, Line& line) {
    return matcher.matches(line.label(matcher.name));
}

/// A value that cannot be read is an error, and such a line passes: only a filter on `__error__`
/// takes it out (LogQL's documentation, "Label filter expression").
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

std::string fill(const std::vector<Piece>& pieces, const Line& line) {
    std::string text;
    for (const Piece& piece : pieces) {
        std::string_view part = piece.text;
        if (piece.kind == Piece::Kind::kLabel) part = line.label(piece.text);
        if (piece.kind == Piece::Kind::kLine) part = line.text();
        text += part.substr(0, Line::kTextBytesMax - text.size());
    }
    return text;
}

bool run(const LineFormat& format, Line& line) {
    line.set_text(fill(format.pieces, line));
    return true;
}

bool run(const LabelFormat& format, Line& line) {
    const std::string value = fill(format.pieces, line);
    if (format.is_rename && value.empty()) return true;
    if (format.is_rename) line.set(format.pieces[0].text, {});
    line.set(format.name, value);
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

void add_names(const std::vector<Piece>& pieces, Names& names) {
    for (const Piece& piece : pieces) {
        if (piece.kind == Piece::Kind::kLabel) names.insert(piece.text);
    }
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
        if (const auto* const text = std::get_if<LineFormat>(&stage))
            add_names(text->pieces, names);
        if (const auto* const label = std::get_if<LabelFormat>(&stage)) {
            add_names(label->pieces, names);
        }
    }
}

}  // namespace dlog::logql
