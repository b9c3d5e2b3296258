/// The names of SPARQL's functions, and how many arguments they take.
#pragma once

#include <array>
#include <string_view>

#include "graphs/sparql/query.h"

namespace dlog::sparql {

struct Signature {
    std::string_view name;
    Function function = Function::kStr;
    int least = 1;
    int most = 1;
    /// The maximum argument count in `expression_text` output, where IRI() also takes the base IRI
    /// and BNODE() the solution id.
    int most_inside = most;
};

inline constexpr int kAnyNumber = 10'000;

/// SPARQL §17.4. If a function has several entries, the later ones are aliases.
inline constexpr std::array kSignatures = {
    Signature{"STR", Function::kStr},
    Signature{"LANG", Function::kLang},
    Signature{"LANGMATCHES", Function::kLangMatches, 2, 2},
    Signature{"DATATYPE", Function::kDatatype},
    Signature{"BOUND", Function::kBound},
    Signature{"IRI", Function::kIri, 1, 1, 2},
    Signature{"URI", Function::kIri, 1, 1, 2},
    Signature{"BNODE", Function::kBnode, 0, 1, 2},
    Signature{"RAND", Function::kRand, 0, 0},
    Signature{"ABS", Function::kAbs},
    Signature{"CEIL", Function::kCeil},
    Signature{"FLOOR", Function::kFloor},
    Signature{"ROUND", Function::kRound},
    Signature{"CONCAT", Function::kConcat, 0, kAnyNumber},
    Signature{"STRLEN", Function::kStrLen},
    Signature{"UCASE", Function::kUcase},
    Signature{"LCASE", Function::kLcase},
    Signature{"ENCODE_FOR_URI", Function::kEncodeForUri},
    Signature{"CONTAINS", Function::kContains, 2, 2},
    Signature{"STRSTARTS", Function::kStrStarts, 2, 2},
    Signature{"STRENDS", Function::kStrEnds, 2, 2},
    Signature{"STRBEFORE", Function::kStrBefore, 2, 2},
    Signature{"STRAFTER", Function::kStrAfter, 2, 2},
    Signature{"YEAR", Function::kYear},
    Signature{"MONTH", Function::kMonth},
    Signature{"DAY", Function::kDay},
    Signature{"HOURS", Function::kHours},
    Signature{"MINUTES", Function::kMinutes},
    Signature{"SECONDS", Function::kSeconds},
    Signature{"TIMEZONE", Function::kTimezone},
    Signature{"TZ", Function::kTz},
    Signature{"NOW", Function::kNow, 0, 0},
    Signature{"UUID", Function::kUuid, 0, 0},
    Signature{"STRUUID", Function::kStrUuid, 0, 0},
    Signature{"MD5", Function::kMd5},
    Signature{"SHA1", Function::kSha1},
    Signature{"SHA256", Function::kSha256},
    Signature{"SHA384", Function::kSha384},
    Signature{"SHA512", Function::kSha512},
    Signature{"COALESCE", Function::kCoalesce, 0, kAnyNumber},
    Signature{"IF", Function::kIf, 3, 3},
    Signature{"STRLANG", Function::kStrLang, 2, 2},
    Signature{"STRDT", Function::kStrDt, 2, 2},
    Signature{"SAMETERM", Function::kSameTerm, 2, 2},
    Signature{"ISIRI", Function::kIsIri},
    Signature{"ISURI", Function::kIsIri},
    Signature{"ISBLANK", Function::kIsBlank},
    Signature{"ISLITERAL", Function::kIsLiteral},
    Signature{"ISNUMERIC", Function::kIsNumeric},
    Signature{"REGEX", Function::kRegex, 2, 3},
    Signature{"SUBSTR", Function::kSubstr, 2, 3},
    Signature{"REPLACE", Function::kReplace, 3, 4},
};

/// A binary operator and its token.
struct Infix {
    std::string_view sign;
    Operator op = Operator::kOr;
};
inline constexpr std::array kInfixes = {
    Infix{"||", Operator::kOr},          Infix{"&&", Operator::kAnd},
    Infix{"=", Operator::kEqual},        Infix{"!=", Operator::kNotEqual},
    Infix{"<", Operator::kLess},         Infix{">", Operator::kGreater},
    Infix{"<=", Operator::kLessOrEqual}, Infix{">=", Operator::kGreaterOrEqual},
    Infix{"+", Operator::kAdd},          Infix{"-", Operator::kSubtract},
    Infix{"*", Operator::kMultiply},     Infix{"/", Operator::kDivide},
};

}  // namespace dlog::sparql
