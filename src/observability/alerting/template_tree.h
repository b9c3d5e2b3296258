/// A template as its parser leaves it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "alerting/labels.h"
#include "alerting/template_functions.h"
#include "alerting/template_value.h"

namespace dlog::alerting {

/// The variables that each template has, in the order of their slots.
inline constexpr std::string_view kGivenVariables[] = {"$", "$labels", "$value", "$externalLabels",
                                                       "$externalURL"};

/// A pipe is a call too: `a | f b` is `f b a`.
struct Term {
    enum class Kind : std::uint8_t { kConstant, kDot, kVariable, kCall };
    Kind kind = Kind::kConstant;
    Value constant = {};
    std::size_t slot = 0;
    const Function* function = nullptr;
    std::vector<Term> arguments = {};
    /// Taken from the value one after the other: `.Labels.job` has two.
    std::vector<std::string> fields = {};
};

struct Action {
    enum class Kind : std::uint8_t { kPrint, kAssign, kIf, kWith, kRange };
    Kind kind = Kind::kPrint;
    Term term = {};  ///< Text between actions is a constant that is printed.
    /// The variables that get the term's value. In a `range` the last one gets a label's value, and
    /// one before it the name.
    std::vector<std::size_t> slots = {};
    std::vector<Action> body = {};
    std::vector<Action> otherwise = {};
};

struct TemplateTree {
    std::vector<Action> actions;
    std::size_t slot_count = 0;
};

[[nodiscard]] Result<TemplateTree> parse_template(std::string_view text);

}  // namespace dlog::alerting
