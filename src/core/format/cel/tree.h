/// The compiled form of an expression. Internal to this module.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cel/functions.h"
#include "cel/program.h"
#include "strings/pattern/search.h"

namespace dlog::cel {

struct Node {
    enum class Kind : std::uint8_t {
        kConstant,
        kSlot,  ///< a variable, or the element of a macro
        kCall,
        kMatches,
        kAnd,  ///< any number of operands, like `kOr`
        kOr,
        kConditional,
        kList,
        kMap,
        // The children of a macro are its range and its predicate.
        kAll,
        kExists,
        kExistsOne,
        kTransform,  ///< `map` and `filter`: a third child gives each element of the result
    };

    Kind kind = Kind::kConstant;
    /// The slot that the node reads or assigns, or the index of its pattern.
    std::size_t index = 0;
    Value constant = {};
    const Function* function = nullptr;
    std::vector<Node> children = {};
    /// The parser limits it, because evaluation is recursive.
    std::size_t height = 1;
};

struct Tree {
    /// The constants of a short text must be small, because each topic can have its own.
    explicit Tree(std::string_view source) : text(source), constants(10'000 + 32 * source.size()) {}

    std::string text;
    Node root;
    /// The variables have the first slots.
    std::size_t variable_count = 0;
    std::size_t slot_count = 0;
    std::uint32_t used_variables = 0;
    std::vector<pattern::Search> patterns;
    /// Holds the constants, and limits the work of computing them.
    Evaluation constants;
};

/// Compiles `tree.text` into the rest of `tree`.
[[nodiscard]] std::expected<void, std::string> parse_tree(
    Tree& tree, std::span<const std::string_view> variables);

/// `variables` may be null if the node reads no slot.
[[nodiscard]] Value evaluate_tree(const Tree& tree, const Node& node, const Variables* variables,
                                  Evaluation& evaluation);

}  // namespace dlog::cel
