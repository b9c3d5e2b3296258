/// The tree of an XPath 1.0 expression. The sections that comments name are those of the
/// recommendation, https://www.w3.org/TR/xpath-10/.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dlog::duck::xpath {

enum class Axis : std::uint8_t {
    kAncestor,
    kAncestorOrSelf,
    kAttribute,
    kChild,
    kDescendant,
    kDescendantOrSelf,
    kFollowing,
    kFollowingSibling,
    kNamespace,  ///< rejected by the parser
    kParent,
    kPreceding,
    kPrecedingSibling,
    kSelf,
};

enum class Test : std::uint8_t {
    kAnyNode,  ///< node()
    kText,
    kComment,
    kInstruction,  ///< of any name if `Step::name` is empty
    kName,
    kAnyName,  ///< *
    kPrefix,   ///< `Step::name` followed by :*
};

struct Expression;

/// §2.1
struct Step {
    Axis axis = Axis::kChild;
    Test test = Test::kAnyNode;
    std::string name;
    std::vector<Expression> predicates;
};

enum class Kind : std::uint8_t {
    kNumber,
    kText,
    kCall,
    kPath,    ///< from the root, from where the expression stands, or from its one operand
    kFilter,  ///< its first operand are nodes, the others are predicates (§3.3)
    kUnion,
    kOr,
    kAnd,
    kEqual,
    kNotEqual,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kAdd,
    kSubtract,
    kMultiply,
    kDivide,
    kModulo,
    kNegate,
};

/// §4
enum class Function : std::uint8_t {
    kBoolean,
    kCeiling,
    kConcat,
    kContains,
    kCount,
    kFalse,
    kFloor,
    kId,
    kLang,
    kLast,
    kLocalName,
    kName,
    kNamespaceUri,
    kNormalizeSpace,
    kNot,
    kNumber,
    kPosition,
    kRound,
    kStartsWith,
    kString,
    kStringLength,
    kSubstring,
    kSubstringAfter,
    kSubstringBefore,
    kSum,
    kTranslate,
    kTrue,
};

enum class Type : std::uint8_t { kNodes, kBoolean, kNumber, kText };

struct Expression {
    Kind kind = Kind::kPath;
    Type type = Type::kNodes;
    Function function = Function::kTrue;
    bool is_absolute = false;  ///< a path from the document's root
    double number = 0;
    std::string text = {};
    std::vector<Expression> operands = {};
    std::vector<Step> steps = {};
    int depth = 1;  ///< of the tree below it
};

}  // namespace dlog::duck::xpath
