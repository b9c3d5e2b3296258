#include "telemetry/promql/template/template.h"

#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "telemetry/promql/template/tree.h"

namespace dlog::gotemplate {

namespace {

constexpr std::size_t kStepsMax = 4'000;

Result<Value> field_of(const Value& value, const std::string& name) {
    if (const auto* const labels = std::get_if<const Labels*>(&value)) {
        return std::string(label_of(**labels, name));
    }
    if (const auto* const data = std::get_if<const TemplateData*>(&value)) {
        if (name == "Labels") return &(*data)->labels;
        if (name == "Value") return (*data)->value;
        if (name == "ExternalLabels") return &(*data)->external_labels;
        if (name == "ExternalURL") return std::string((*data)->external_url);
    }
    return unexpected("unknown field " + name);
}

class Expansion {
  public:
    Expansion(const TemplateTree& tree, const TemplateData& data)
        : slots_{&data, &data.labels, data.value, &data.external_labels,
                 std::string(data.external_url)} {
        DLOG_ASSERT(slots_.size() == std::size(kGivenVariables), slots_.size());
        slots_.resize(tree.slot_count);
    }

    Result<void> run(const std::vector<Action>& actions, const Value& dot) {
        for (const Action& action : actions) DLOG_TRY(run(action, dot));
        return {};
    }

    std::string take_text() { return std::move(text_); }

  private:
    Result<void> count(std::size_t steps) {
        steps_ += steps;
        if (steps_ > kStepsMax) return unexpected<std::string>("too many steps");
        return {};
    }

    Result<void> run(const Action& action, const Value& dot) {
        DLOG_TRY_ASSIGN(const Value value, evaluate(action.term, dot));
        if (action.kind == Action::Kind::kRange) return run_range(action, value, dot);
        if (!action.slots.empty()) slots_.at(action.slots[0]) = value;
        if (action.kind == Action::Kind::kAssign) return {};
        if (action.kind == Action::Kind::kPrint) {
            text_ += text_of(value);
            if (text_.size() <= kTextBytesMax) return {};
            return unexpected<std::string>("the output is too long");
        }
        if (!is_true(value)) return run(action.otherwise, dot);
        return run(action.body, action.kind == Action::Kind::kWith ? value : dot);
    }

    Result<void> run_range(const Action& action, const Value& over, const Value& dot) {
        const auto* const labels = std::get_if<const Labels*>(&over);
        if (labels == nullptr) return unexpected<std::string>("range requires labels");
        if ((*labels)->empty()) return run(action.otherwise, dot);
        for (const auto& [name, value] : **labels) {
            DLOG_TRY(count(1));
            if (action.slots.size() == 2) slots_.at(action.slots.front()) = name;
            if (!action.slots.empty()) slots_.at(action.slots.back()) = value;
            DLOG_TRY(run(action.body, value));
        }
        return {};
    }

    Result<Value> evaluate(const Term& term, const Value& dot) {
        DLOG_TRY(count(1));
        Value value;
        switch (term.kind) {
            case Term::Kind::kConstant:
                value = term.constant;
                break;
            case Term::Kind::kDot:
                value = dot;
                break;
            case Term::Kind::kVariable:
                value = slots_.at(term.slot);
                break;
            case Term::Kind::kLine:
                DLOG_UNREACHABLE();  // Only the Loki dialect has it.
            case Term::Kind::kCall: {
                DLOG_TRY_ASSIGN(value, call(term, dot));
            }
        }
        for (const std::string& name : term.fields) {
            DLOG_TRY_ASSIGN(value, field_of(value, name));
        }
        return value;
    }

    Result<Value> call(const Term& term, const Value& dot) {
        DLOG_TRY(count(term.function->steps));
        std::vector<Value> arguments;
        for (const Term& argument : term.arguments) {
            DLOG_TRY_ASSIGN(Value value, evaluate(argument, dot));
            arguments.push_back(std::move(value));
        }
        auto result = term.function->call(arguments);
        if (!result) return unexpected(std::string(term.function->name) + ": " + result.error());
        const auto* const text = std::get_if<std::string>(&*result);
        if (text != nullptr && text->size() > kTextBytesMax) {
            return unexpected<std::string>("the output is too long");
        }
        return result;
    }

    std::vector<Value> slots_;
    std::string text_;
    std::size_t steps_ = 0;
};

/// Expands actions of the Loki dialect. It runs for every log line, so unlike `Expansion` it copies
/// each byte only once.
void append_line(const std::vector<Action>& actions, const Labels& labels, std::string_view line,
                 std::size_t bytes_max, std::string& text) {
    for (const Action& action : actions) {
        const Term& term = action.term;
        std::string_view value = line;
        if (term.kind == Term::Kind::kConstant) value = std::get<std::string>(term.constant);
        if (term.kind == Term::Kind::kDot) value = label_of(labels, term.fields.at(0));
        if (action.kind == Action::Kind::kPrint) {
            text += value.substr(0, bytes_max - text.size());
        } else {
            append_line(value.empty() ? action.otherwise : action.body, labels, line, bytes_max,
                        text);
        }
    }
}

}  // namespace

Template Template::constant(std::string_view text) {
    Template made;
    made.source_ = text;
    return made;
}

Result<Template> Template::parse(std::string_view text, Dialect dialect) {
    Template made = constant(text);
    DLOG_TRY_ASSIGN(TemplateTree tree, parse_template(text, dialect));
    if (text.contains("{{")) made.tree_ = std::make_shared<const TemplateTree>(std::move(tree));
    return made;
}

std::string Template::expand(const TemplateData& data) const {
    if (is_constant()) return source_;
    Expansion expansion(*tree_, data);
    const auto done = expansion.run(tree_->actions, &data);
    return done ? expansion.take_text() : "<error expanding template: " + done.error() + '>';
}

std::string Template::expand_line(const Labels& labels, std::string_view line,
                                  std::size_t bytes_max) const {
    if (is_constant()) return source_.substr(0, bytes_max);
    std::string text;
    append_line(tree_->actions, labels, line, bytes_max, text);
    return text;
}

std::span<const std::string> Template::label_names() const {
    return is_constant() ? std::span<const std::string>() : tree_->label_names;
}

}  // namespace dlog::gotemplate
