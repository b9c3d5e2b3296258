#include "graphs/cypher/testing_tck.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>

#include "base/trim.h"
#include "graphs/cypher/evaluator.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/operators.h"
#include "graphs/cypher/parser/parser.h"

namespace dlog::cypher {

namespace {

using Cells = std::vector<std::string>;

std::string read_file(const std::filesystem::path& path) {
    std::ifstream file(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
}

Cells cells_of(std::string_view line) {
    Cells cells;
    std::string cell;
    for (std::size_t i = 1; i < line.size(); ++i) {
        const bool is_escaped = i + 1 < line.size() && (line[i + 1] == '|' || line[i + 1] == '\\');
        if (line[i] == '\\' && is_escaped) {
            cell += line[++i];
        } else if (line[i] == '|') {
            cells.emplace_back(dlog::trim(cell));
            cell.clear();
        } else {
            cell += line[i];
        }
    }
    return cells;
}

void replace_all(std::string& text, const std::string& old, const std::string& with) {
    for (std::size_t at = text.find(old); at != text.npos; at = text.find(old, at + with.size()))
        text.replace(at, old.size(), with);
}

/// Reads one feature file, line by line.
class FeatureReader {
  public:
    FeatureReader(std::string name, std::vector<TckScenario>& all)
        : feature_(std::move(name)), all_(all) {}

    void read(std::istream& file) {
        for (std::string line; std::getline(file, line);) take(line, std::string(dlog::trim(line)));
        finish();
    }

  private:
    void take(const std::string& raw, const std::string& line) {
        if (line == "\"\"\"") {
            is_query_ = !is_query_;
            if (is_query_) indent_ = raw.find('"');
        } else if (is_query_) {
            steps().back().query += raw.substr(std::min(indent_, raw.size())) + '\n';
        } else if (line.starts_with("Background:")) {
            is_background_ = true;
        } else if (line.starts_with("Scenario")) {
            finish();
            is_background_ = false;
            scenario_ = {
                .name = feature_ + ' ' + std::string(dlog::trim(line.substr(line.find(':') + 1))),
                .steps = background_};
        } else if (line.starts_with("Examples:")) {
            has_examples_ = true;
        } else if (line.starts_with('|')) {
            (has_examples_ ? examples_ : steps().back().table).push_back(cells_of(line));
        } else if (is_step(line)) {
            steps().push_back({.text = line.substr(line.find(' ') + 1)});
        }
    }

    static bool is_step(const std::string& line) {
        return line.starts_with("Given ") || line.starts_with("When ") ||
               line.starts_with("Then ") || line.starts_with("And ");
    }
    std::vector<TckStep>& steps() { return is_background_ ? background_ : scenario_.steps; }

    void finish() {
        if (scenario_.name.empty()) return;
        if (!has_examples_) all_.push_back(scenario_);
        for (std::size_t row = 1; row < examples_.size(); ++row) {
            TckScenario one = scenario_;
            one.name += " (" + std::to_string(row) + ')';
            for (TckStep& step : one.steps) {
                for (std::size_t i = 0; i < examples_[0].size(); ++i) {
                    const std::string name = '<' + examples_[0][i] + '>';
                    const std::string& value = examples_[row].at(i);
                    replace_all(step.text, name, value);
                    replace_all(step.query, name, value);
                    for (Cells& cells : step.table)
                        for (std::string& cell : cells) replace_all(cell, name, value);
                }
            }
            all_.push_back(std::move(one));
        }
        examples_.clear();
        has_examples_ = false;
        scenario_ = {};
    }

    std::string feature_;
    std::vector<TckScenario>& all_;
    std::vector<TckStep> background_;
    TckScenario scenario_;
    std::vector<Cells> examples_;
    bool has_examples_ = false;
    bool is_background_ = false;
    bool is_query_ = false;
    std::size_t indent_ = 0;
};

/// Parses an expected value from the TCK and normalizes it to the format of `tck_text`.
class Expected {
  public:
    Expected(std::string_view text, bool sorts_lists) : text_(text), sorts_lists_(sorts_lists) {}

    std::string value() {
        skip();
        switch (peek()) {
            case '\'':
                return string();
            case '[':
                return peek(1) == ':' ? element('[', ']') : list();
            case '(':
                return element('(', ')');
            case '{':
                return map();
            case '<':
                return path();
            default:
                return word();
        }
    }

  private:
    [[nodiscard]] char peek(std::size_t ahead = 0) const {
        return at_ + ahead < text_.size() ? text_[at_ + ahead] : '\0';
    }
    void skip() {
        while (peek() == ' ') ++at_;
    }
    bool take(char c) {
        skip();
        if (peek() != c) return false;
        ++at_;
        return true;
    }

    std::string string() {
        std::string text = "'";
        for (++at_; peek() != '\'' && peek() != '\0'; ++at_) {
            const bool is_escape = peek() == '\\';
            if (is_escape) ++at_;
            text += is_escape && peek() == 'n' ? '\n' : peek();
        }
        ++at_;
        return text + '\'';
    }

    std::string name() {
        skip();
        std::string text;
        if (take('`')) {
            while (peek() != '`' && peek() != '\0') text += text_[at_++];
            ++at_;
            return text;
        }
        while (peek() != '\0' && !std::string_view(" :,{}()[]").contains(peek()))
            text += text_[at_++];
        return text;
    }

    std::string word() {
        std::string text;
        while (peek() != '\0' && !std::string_view(",]})").contains(peek())) text += text_[at_++];
        text = std::string(dlog::trim(text));
        double number = 0;
        const char* const end = text.data() + text.size();
        const bool is_float = text.find_first_of(".eE") != text.npos;
        if (is_float && std::from_chars(text.data(), end, number).ptr == end)
            return text_of(number);
        return text;
    }

    std::string list() {
        std::vector<std::string> all;
        ++at_;
        while (!take(']') && peek() != '\0') {
            all.push_back(value());
            take(',');
        }
        if (sorts_lists_) std::ranges::sort(all);
        std::string text = "[";
        for (const std::string& each : all) text += (text.size() > 1 ? ", " : "") + each;
        return text + ']';
    }

    std::string map() {
        std::map<std::string, std::string> all;
        ++at_;
        while (!take('}') && peek() != '\0') {
            const std::string key = name();
            take(':');
            all[key] = value();
            take(',');
        }
        std::string text = "{";
        for (const auto& [key, each] : all)
            text += (text.size() > 1 ? ", " : "") + key + ": " + each;
        return text + '}';
    }

    std::string element(char open, char close) {
        ++at_;
        std::set<std::string> labels;
        while (take(':')) labels.insert(name());
        std::string text(1, open);
        for (const std::string& label : labels) text += ':' + label;
        skip();
        if (peek() == '{') {
            const std::string properties = map();
            if (properties != "{}") text += (text.size() > 1 ? " " : "") + properties;
        }
        take(close);
        return text + close;
    }

    std::string path() {
        std::string text = "<";
        ++at_;
        while (peek() != '>' && peek() != '\0') {
            if (peek() == '(') {
                text += element('(', ')');
            } else if (peek() == '[') {
                text += element('[', ']');
            } else {
                text += text_[at_++];
                if (text.back() == '-' && peek() == '>') text += text_[at_++];
            }
        }
        ++at_;
        return text + '>';
    }

    std::string_view text_;
    bool sorts_lists_;
    std::size_t at_ = 0;
};

std::string tck_notation(const Map& map) {
    std::string text = "{";
    for (const auto& [key, value] : map)
        text += (text.size() > 1 ? ", " : "") + key + ": " + tck_text(value);
    return text + '}';
}

std::string tck_notation(const Node& node) {
    std::string text = "(";
    for (const std::string& label : node.labels) text += ':' + label;
    if (!node.properties.empty())
        text += (text.size() > 1 ? " " : "") + tck_notation(node.properties);
    return text + ')';
}

std::string tck_notation(const Relationship& relationship) {
    std::string text = "[:" + relationship.type;
    if (!relationship.properties.empty()) text += ' ' + tck_notation(relationship.properties);
    return text + ']';
}

std::string tck_notation(const Path& path) {
    std::string text = '<' + tck_notation(*path.nodes[0]);
    for (std::size_t i = 0; i < path.relationships.size(); ++i) {
        const bool is_forward = path.relationships[i]->from->id == path.nodes[i]->id;
        text += is_forward ? "-" : "<-";
        text += tck_notation(*path.relationships[i]) + (is_forward ? "->" : "-");
        text += tck_notation(*path.nodes[i + 1]);
    }
    return text + '>';
}

std::vector<std::string> lines_of(std::vector<std::vector<std::string>> rows, bool is_ordered) {
    std::vector<std::string> lines;
    for (const auto& row : rows) {
        std::string& line = lines.emplace_back();
        for (const std::string& cell : row) line += cell + " | ";
    }
    if (!is_ordered) std::ranges::sort(lines);
    return lines;
}

std::string joined(const std::vector<std::string>& lines) {
    std::string text;
    for (const std::string& line : lines) text += line + "\n";
    return text.substr(0, 400);
}

std::optional<std::string> check_rows(const TckStep& step, const TckResult& answer) {
    if (step.text.ends_with("should be empty"))
        return answer.rows.empty() ? std::nullopt
                                   : std::optional<std::string>("rows, where none should be");
    if (answer.columns != step.table.at(0)) return "other columns";
    const bool sorts_lists = step.text.contains("ignoring element order");
    std::vector<Cells> expected;
    for (std::size_t i = 1; i < step.table.size(); ++i) {
        Cells& row = expected.emplace_back();
        for (const std::string& cell : step.table[i])
            row.push_back(Expected(cell, sorts_lists).value());
    }
    std::vector<Cells> found;
    for (const auto& values : answer.rows) {
        Cells& row = found.emplace_back();
        // Format the values again, since their lists may need sorting.
        for (const Value& value : values) {
            std::string text = tck_text(value);
            if (sorts_lists) text = Expected(text, true).value();
            row.push_back(std::move(text));
        }
    }
    const bool is_ordered = step.text.contains("in order");
    const auto wanted = lines_of(std::move(expected), is_ordered);
    const auto got = lines_of(std::move(found), is_ordered);
    if (wanted == got) return std::nullopt;
    return "expected\n" + joined(wanted) + "and got\n" + joined(got);
}

std::size_t count_new(const std::set<std::string>& before, const std::set<std::string>& after) {
    return static_cast<std::size_t>(std::ranges::count_if(
        after, [&](const std::string& each) { return !before.contains(each); }));
}

std::optional<std::string> check_effects(const TckStep& step, const TckSnapshot& before,
                                         const TckSnapshot& after) {
    std::map<std::string, std::size_t> effects;
    const auto add = [&](const char* name, const auto& old, const auto& now) {
        effects[std::string("+") + name] = count_new(old, now);
        effects[std::string("-") + name] = count_new(now, old);
    };
    add("nodes", before.nodes, after.nodes);
    add("relationships", before.relationships, after.relationships);
    add("labels", before.labels, after.labels);
    add("properties", before.properties, after.properties);
    for (const Cells& row : step.table) {
        if (effects[row.at(0)] != std::stoul(row.at(1)))
            return "effects: " + row[0] + ' ' + std::to_string(effects[row[0]]) + " and not " +
                   row[1];
        effects.erase(row[0]);
    }
    for (const auto& [name, count] : effects)
        if (count != 0) return "effects: " + name + ' ' + std::to_string(count);
    return std::nullopt;
}

Map read_parameters(const TckStep& step) {
    Map parameters;
    const Environment environment;
    for (const Cells& row : step.table) {
        const auto expression = parse_expression(row.at(1));
        if (expression)
            parameters[row[0]] =
                Evaluator(environment).evaluate(**expression, {}).value_or(Value());
    }
    return parameters;
}

}  // namespace

std::vector<TckScenario> read_tck(const std::string& dir) {
    std::vector<std::filesystem::path> files;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(dir))
        if (entry.path().extension() == ".feature") files.push_back(entry.path());
    std::ranges::sort(files);
    std::vector<TckScenario> all;
    for (const auto& path : files) {
        std::istringstream file(read_file(path));
        FeatureReader(path.stem().string(), all).read(file);
    }
    return all;
}

TckFailures::TckFailures(const std::string& page) {
    std::istringstream lines(read_file(page));
    std::string line;
    while (std::getline(lines, line) && !line.starts_with("<!-- tck")) {
    }
    std::getline(lines, line);  // skip the delimiter line
    while (std::getline(lines, line) && !line.starts_with("```"))
        if (line.starts_with(' ')) is_met_.emplace(dlog::trim(line), false);
}

std::optional<std::string> TckFailures::check(const std::string& name,
                                              const std::optional<std::string>& problem) {
    auto known = is_met_.find(name);
    if (known == is_met_.end() && name.ends_with(')'))
        known = is_met_.find(name.substr(0, name.rfind(" (")));
    const bool is_listed = known != is_met_.end();
    if (is_listed) known->second = true;
    if (is_listed == problem.has_value()) return std::nullopt;
    if (is_listed) return "it holds now: remove it from docs/guides/models/property-graphs.md";
    return "it fails, and is not on the list in docs/guides/models/property-graphs.md: " + *problem;
}

std::string TckFailures::unmet() const {
    std::string names;
    for (const auto& [name, is_met] : is_met_)
        if (!is_met) names += name + '\n';
    return names;
}

std::string tck_text(const Value& value) {
    switch (value.kind()) {
        case Kind::kNull:
            return "null";
        case Kind::kList: {
            std::string text = "[";
            for (const Value& each : value.list())
                text += (text.size() > 1 ? ", " : "") + tck_text(each);
            return text + ']';
        }
        case Kind::kMap:
            return tck_notation(value.map());
        case Kind::kNode:
            return tck_notation(*value.node());
        case Kind::kRelationship:
            return tck_notation(*value.relationship());
        case Kind::kPath:
            return tck_notation(value.path());
        case Kind::kFloat:
            if (value.number() == 0) return "0.0";  // both 0.0 and -0.0
            return text_of(value).value_or("");
        case Kind::kBoolean:
        case Kind::kInteger:
            return text_of(value).value_or("");
        default:
            return '\'' + text_of(value).value_or("") + '\'';
    }
}

std::optional<std::string> run_tck(const TckScenario& scenario, TckSubject& subject,
                                   const std::string& graphs) {
    subject.clear();
    Map parameters;
    TckResult answer;
    TckSnapshot before;
    for (const TckStep& step : scenario.steps) {
        const std::string& text = step.text;
        std::optional<std::string> problem;
        if (text.starts_with("there exists a procedure")) return "there are no procedures";
        if (text.starts_with("the binary-tree")) {
            const std::string name = text.substr(4, text.find(' ', 4) - 4);
            answer = subject.run(
                read_file(std::filesystem::path(graphs) / name / (name + ".cypher")), {});
            if (!answer.error.empty()) problem = answer.message;
        } else if (text.starts_with("having executed")) {
            answer = subject.run(step.query, {});
            if (!answer.error.empty()) problem = answer.message;
        } else if (text.starts_with("parameters are")) {
            parameters = read_parameters(step);
        } else if (text.starts_with("executing")) {
            before = subject.snapshot();
            answer = subject.run(step.query, parameters);
        } else if (text.contains("should be raised")) {
            const std::string expected = text.substr(text.rfind(' ') + 1);
            if (answer.error != expected && (expected != "*" || answer.error.empty()))
                problem =
                    "expected " + expected + " and got " + answer.error + ' ' + answer.message;
            answer = {};
        } else if (!answer.error.empty()) {
            problem = answer.error + ": " + answer.message;
        } else if (text.starts_with("the result should be")) {
            problem = check_rows(step, answer);
        } else if (text.contains("side effects")) {
            problem = check_effects(step, before, subject.snapshot());
        }
        if (problem) return problem;
    }
    return std::nullopt;
}

}  // namespace dlog::cypher
