/// The syntax tree of an XPath 1.0 expression. Section numbers in comments refer to
/// https://www.w3.org/TR/xpath-10/.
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
    kInstruction,  ///< any processing instruction if `Step::name` is empty
    kName,
    kAnyName,  ///< *
    kPrefix,   ///< `Step::name` followed by :*
};

struct Expression;

/// One step of a location path (XPath 1.0 §2.1).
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
    kPath,    ///< starts at the root, the context node, or its one operand
    kFilter,  ///< the first operand is a node-set, the others are predicates (§3.3)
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

/// The functions of the XPath 1.0 core library (§4).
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
    bool is_absolute = false;  ///< the path starts at the document root
    double number = 0;
    std::string text = {};
    std::vector<Expression> operands = {};
    std::vector<Step> steps = {};
    int depth = 1;  ///< height of this subtree
};

}  // namespace dlog::duck::xpath
