/// The syntax tree of a template.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "telemetry/promql/template/functions.h"
#include "telemetry/promql/template/template.h"
#include "telemetry/promql/template/value.h"

namespace dlog::gotemplate {

/// The predefined variables, in slot order.
inline constexpr std::string_view kGivenVariables[] = {"$", "$labels", "$value", "$externalLabels",
                                                       "$externalURL"};

/// A pipeline is represented as a call: `a | f b` is `f b a`.
struct Term {
    enum class Kind : std::uint8_t { kConstant, kDot, kVariable, kCall, kLine };
    Kind kind = Kind::kConstant;
    Value constant = {};
    std::size_t slot = 0;
    const Function* function = nullptr;
    std::vector<Term> arguments = {};
    /// Field accesses, applied to the value in order: `.Labels.job` has two.
    std::vector<std::string> fields = {};
};

struct Action {
    enum class Kind : std::uint8_t { kPrint, kAssign, kIf, kWith, kRange };
    Kind kind = Kind::kPrint;
    Term term = {};  ///< Literal text between actions is a constant to print.
    /// The variables assigned the term's value. In a `range`, the last one receives the label's
    /// value, and the one before it the label's name.
    std::vector<std::size_t> slots = {};
    std::vector<Action> body = {};
    std::vector<Action> otherwise = {};
};

struct TemplateTree {
    std::vector<Action> actions;
    std::size_t slot_count = 0;
    /// The labels that a template of the Loki dialect reads.
    std::vector<std::string> label_names;
};

[[nodiscard]] Result<TemplateTree> parse_template(std::string_view text, Dialect dialect);

}  // namespace dlog::gotemplate
