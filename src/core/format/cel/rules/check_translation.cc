/// CEL has two truth values and SQL has three, so:
///
/// 1. A scalar becomes an expression, and the set of columns that make it NULL.
/// 2. A condition becomes two expressions: one holds if it is TRUE, the other if it is FALSE. A
///    comparison is neither unless all of its columns are set.
/// 3. NOT swaps the two. AND is TRUE if all operands are, and FALSE if any is. OR is its dual.
/// 4. The rule is that the whole condition is not FALSE.
/// 5. SQL fails if any operation overflows its type, while CEL's types are wider and its `||` hides
///    errors. So each operation adds a *guard*, which the rule requires too.
///
/// After the first error the parser sees only the end of the input.
#include "cel/rules/check_translation.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/decimal.h"
#include "base/hex.h"
#include "base/joined.h"
#include "base/json_text.h"
#include "base/parse_number.h"
#include "base/sql_reader.h"
#include "base/text.h"
#include "cel/times.h"
#include "schema/sql_parts.h"

namespace dlog::rules {

namespace {

constexpr int kSqlNestingMax = 32;

// The digits of SQL's types. TINYINT and the unsigned types have rules of their own for overflow.
constexpr int kSmallintDigits = 5;
constexpr int kIntDigits = 10;
constexpr int kBigintDigits = 19;
constexpr int kOtherIntegerDigits = 20;
/// The engine computes in 64 bits if both operands have at most this many digits.
constexpr int kShortDecimalDigits = 18;
constexpr int kNumericScale = 18;

// Expressions whose errors explain a failed guard.
constexpr const char* kIntegerOverflow = "9223372036854775807 + 1";
constexpr const char* kDecimalOverflow = R"(decimal("1e37") * 10)";

enum class Sort : std::uint8_t {
    kOther,  ///< only for IS NULL
    kCondition,
    kInteger,
    kDecimal,
    kReal,
    kDouble,
    kLiteral,  ///< a string, whose type depends on the other operand
    kText,
    kUuid,
    kDate,
    kTimestamp,
    kTimestampTz,
};

struct Term {
    Sort sort = Sort::kOther;
    /// The value. For a condition, whether it is TRUE. For a `kLiteral`, its content.
    std::string cel = {};
    std::string is_false = {};
    /// The quoted members of the columns that a scalar reads. Empty for a constant.
    std::set<std::string> members = {};
    /// The precision and the scale of an exact number's SQL type.
    int digits = 0;
    int scale = 0;

    [[nodiscard]] bool is_exact() const { return sort == Sort::kInteger || sort == Sort::kDecimal; }
    [[nodiscard]] bool has_arithmetic() const {
        return sort == Sort::kInteger ? digits != kOtherIntegerDigits : sort == Sort::kDecimal;
    }
    [[nodiscard]] bool is_numeric() const {
        return digits == kDecimalDigitsMax && scale == kNumericScale;
    }
    [[nodiscard]] int whole_digits() const { return digits - scale; }
};

int digits_of(const schema::ColumnType& type) {
    if (type.kind != schema::TypeKind::kInteger) return type.width;
    return type.least == INT16_MIN   ? kSmallintDigits
           : type.least == INT32_MIN ? kIntDigits
           : type.least == INT64_MIN ? kBigintDigits
                                     : kOtherIntegerDigits;
}

Sort sort_of(const schema::ColumnType& type) {
    switch (type.kind) {
        case schema::TypeKind::kBoolean:
            return Sort::kCondition;
        case schema::TypeKind::kInteger:
            return Sort::kInteger;
        case schema::TypeKind::kFloat:
            return type.name == "FLOAT" ? Sort::kReal : Sort::kDouble;
        case schema::TypeKind::kDecimal:
            return Sort::kDecimal;
        case schema::TypeKind::kText:
            return type.name == "JSON" ? Sort::kOther : Sort::kText;
        case schema::TypeKind::kDate:
            return Sort::kDate;
        case schema::TypeKind::kTimestamp:
            return type.name == "TIMESTAMP" ? Sort::kTimestamp : Sort::kTimestampTz;
        case schema::TypeKind::kUuid:
            break;
    }
    return Sort::kUuid;
}

std::string cel_string(std::string_view text) {
    std::string quoted;
    append_json_string(quoted, text);
    return quoted;
}

std::string are_set(const std::set<std::string>& members) {
    if (members.empty()) return "true";
    return joined(members, " && ", [](const std::string& member) { return member + " in value"; });
}

/// `test` has two truth values.
Term condition_of(const std::string& test, const std::set<std::string>& members) {
    const std::string guard = members.empty() ? "(" : '(' + are_set(members) + " && ";
    return {Sort::kCondition, guard + test + ')', guard + "!(" + test + "))"};
}

Term negated(Term term, bool is_negated = true) {
    if (is_negated) std::swap(term.cel, term.is_false);
    return term;
}

std::set<std::string> members_of(const Term& a, const Term& b) {
    std::set<std::string> members = a.members;
    members.insert(b.members.begin(), b.members.end());
    return members;
}

std::optional<Term> number_term(const std::string& text) {
    if (const auto number = parse_as<std::int64_t>(text)) {
        return Term{.sort = Sort::kInteger,
                    .cel = std::to_string(*number),
                    .digits = *number <= INT32_MAX ? kIntDigits : kBigintDigits};
    }
    const auto digits = static_cast<int>(std::ranges::count_if(text, is_digit));
    // SQL may read a number with an exponent, or with too many digits, as a double.
    if (text.find_first_of("eE") != text.npos || digits > kDecimalDigitsMax ||
        !parse_exact_decimal(text))
        return std::nullopt;
    const std::size_t point = text.find('.');
    return Term{.sort = Sort::kDecimal,
                .cel = "decimal(" + cel_string(text) + ')',
                .digits = digits,
                .scale = point == text.npos ? 0 : static_cast<int>(text.size() - point - 1)};
}

std::optional<Term> time_term(const std::string& text, Sort sort) {
    const auto time = cel::parse_timestamp(text);
    // Without an offset, a TIMESTAMPTZ depends on the session's time zone.
    if (!time || time->offset_seconds.has_value() != (sort == Sort::kTimestampTz) ||
        (sort == Sort::kDate && time->has_time) || time->nanos % 1000 != 0)
        return std::nullopt;
    const cel::Value value = cel::Value::timestamp(time->seconds, time->nanos);
    if (value.is_error()) return std::nullopt;
    return Term{sort, "timestamp(" + cel_string(cel::time_text(value)) + ')'};
}

/// Applies an implicit cast, if it is certain to give SQL's value.
std::optional<Term> coerced(Term term, Sort sort) {
    if (term.sort == Sort::kLiteral) {
        if (sort == Sort::kText || sort == Sort::kLiteral)
            return Term{Sort::kText, cel_string(term.cel)};
        return sort >= Sort::kDate ? time_term(term.cel, sort) : std::nullopt;
    }
    const bool is_constant = term.members.empty();
    if (term.sort == Sort::kInteger && sort == Sort::kDecimal) term.sort = sort;
    // A REAL holds every integer of up to seven digits.
    const bool is_small = is_constant && std::abs(parse_as<double>(term.cel).value_or(1e7)) < 1e7;
    if ((sort == Sort::kDouble &&
         (term.sort == Sort::kInteger || (term.is_exact() && is_constant))) ||
        (sort == Sort::kReal && is_small && term.sort == Sort::kInteger))
        return Term{sort, "double(" + term.cel + ')', "", term.members};
    return term.sort == sort && sort != Sort::kOther ? std::optional(term) : std::nullopt;
}

std::optional<std::string> pattern_of_like(std::string_view like) {
    std::string pattern = "(?s)^";
    for (std::size_t i = 0; i < like.size(); ++i) {
        if (like[i] == '%' || like[i] == '_') {
            pattern += like[i] == '%' ? ".*" : ".";
            continue;
        }
        if (like[i] == '\\' && ++i == like.size()) return std::nullopt;
        const auto byte = static_cast<std::uint8_t>(like[i]);
        pattern += byte >= 0x80 || is_alphanumeric(like[i]) ? std::string(1, like[i])
                                                            : "\\x" + hex(byte, 2);
    }
    return pattern + '$';
}

/// Accepts the syntax that means the same to PostgreSQL and to RE2.
std::optional<std::string> pattern_of_posix(std::string_view posix) {
    for (const std::string_view special : {"(?", "[:", "[.", "[=", "***"}) {
        if (posix.contains(special)) return std::nullopt;
    }
    for (std::size_t i = 0; i + 1 < posix.size(); ++i) {
        if (posix[i] == '\\' && is_alphanumeric(posix[++i]) && posix[i] != 'd') return std::nullopt;
    }
    return "(?s)" + std::string(posix);
}

class CheckTranslator {
  public:
    CheckTranslator(std::string_view condition, const RowType& row)
        : reader_(condition), row_(row) {}

    std::expected<std::string, std::string> translate() {
        const Term term = as_condition(expression());
        if (!reader_.is_at_end()) fail_here();
        if (!error_.empty()) return std::unexpected(std::move(error_));
        return guards_ + '!' + term.is_false;
    }

  private:
    Term fail(std::string message) {
        if (error_.empty()) error_ = std::move(message);
        reader_ = SqlReader("");
        return {};
    }
    Term fail_at(std::string_view text) {
        return fail(printable(text.substr(0, 64)) + " is not supported");
    }
    Term fail_here() {
        return reader_.is_at_end() ? fail("it is incomplete") : fail_at(reader_.peek().text);
    }
    Term checked(std::optional<Term> term, std::string_view operation) {
        if (!term) return fail(std::string(operation) + " is not supported for these operands");
        const bool is_short = term->cel.size() + term->is_false.size() <= 2 * kTranslationBytesMax;
        return is_short ? *std::move(term) : fail("it is too long");
    }
    Term as_condition(Term term) {
        return checked(coerced(std::move(term), Sort::kCondition), "a logical operator");
    }
    /// Consumes an operator, whose characters are separate tokens.
    bool take(std::string_view signs) {
        SqlReader ahead = reader_;
        if (!std::ranges::all_of(signs, [&](char sign) { return ahead.take_sign(sign); }))
            return false;
        reader_ = ahead;
        return true;
    }
    void expect(std::string_view signs) {
        if (!take(signs)) fail_here();
    }

    // --- Guards

    /// Requires `test` unless `term` is NULL.
    void guard(const Term& term, const std::string& test, const char* error) {
        guards_ += "(!(" + are_set(term.members) + ") || " + test + " || " + error + ") && ";
        if (guards_.size() > kTranslationBytesMax) fail("it is too long");
    }
    /// Requires a value of the signed integer type with these digits.
    void guard_integer(const Term& term, int digits) {
        const std::int64_t most = digits == kSmallintDigits ? INT16_MAX
                                  : digits == kIntDigits    ? INT32_MAX
                                                            : INT64_MAX;
        guard(term,
              term.cel + " >= " + std::to_string(-most - 1) + " && " + term.cel +
                  " <= " + std::to_string(most),
              kIntegerOverflow);
    }
    void guard_whole_digits(const Term& term, int digits) {
        if (term.whole_digits() <= digits) return;
        const std::string end = "1e" + std::to_string(digits) + "\")";
        guard(term, term.cel + " > decimal(\"-" + end + " && " + term.cel + " < decimal(\"" + end,
              kDecimalOverflow);
    }
    /// SQL casts both operands to the larger scale.
    void guard_common_type(const Term& a, const Term& b, int digits = kDecimalDigitsMax) {
        for (const Term* term : {&a, &b})
            guard_whole_digits(*term, digits - std::max(a.scale, b.scale));
    }

    // --- Grammar

    Term expression() {
        if (++nesting_ > kSqlNestingMax) return fail("it is nested too deeply");
        Term term = junction(true);
        --nesting_;
        return term;
    }

    Term junction(bool is_or) {
        const auto operand = [&] { return is_or ? junction(false) : negation(); };
        Term term = operand();
        if (!reader_.peek().is(is_or ? "or" : "and")) return term;
        term = as_condition(std::move(term));
        while (reader_.take({is_or ? "or" : "and"})) {
            const Term next = as_condition(operand());
            term.cel += (is_or ? " || " : " && ") + next.cel;
            term.is_false += (is_or ? " && " : " || ") + next.is_false;
            term = as_condition(std::move(term));
        }
        return {Sort::kCondition, '(' + term.cel + ')', '(' + term.is_false + ')'};
    }

    Term negation() {
        int count = 0;
        while (reader_.take({"not"})) ++count;
        Term term = comparison();
        while (reader_.take({"is"})) term = as_condition(is_test(term));
        return count == 0 ? term : negated(as_condition(std::move(term)), count % 2 == 1);
    }

    Term is_test(const Term& term) {
        const bool is_negated = reader_.take({"not"});
        std::string test;
        if (reader_.take({"null"})) {
            test = term.sort == Sort::kCondition ? "!(" + term.cel + " || " + term.is_false + ')'
                                                 : "!(" + are_set(term.members) + ')';
        } else if (reader_.take({"true"})) {
            test = as_condition(term).cel;
        } else if (reader_.take({"false"})) {
            test = as_condition(term).is_false;
        } else {
            return fail_here();
        }
        return negated(condition_of(test, {}), is_negated);
    }

    Term comparison() {
        static constexpr std::pair<std::string_view, std::string_view> kSigns[] = {
            {"<>", "!="}, {"!=", "!="}, {"<=", "<="}, {">=", ">="},
            {"=", "=="},  {"<", "<"},   {">", ">"}};
        Term left = predicate();
        for (const auto& [sql, sign] : kSigns) {
            if (!take(sql)) continue;
            const bool is_in = sign == "==" && reader_.take({"any"});
            if (is_in || (sign == "!=" && reader_.take({"all"})))
                return negated(membership(left, array()), !is_in);
            return compare(left, std::string(sign), predicate());
        }
        return left;
    }

    Term compare(const Term& left, const std::string& sign, const Term& right) {
        const Sort sort = coerced(right, left.sort) ? left.sort : right.sort;
        const Term a = checked(coerced(left, sort), sign);
        const Term b = checked(coerced(right, sort), sign);
        guard_common_type(a, b);
        if (sort != Sort::kCondition)
            return condition_of(a.cel + ' ' + sign + ' ' + b.cel, members_of(a, b));
        if (sign != "==" && sign != "!=") return checked(std::nullopt, sign);
        const auto agree = [&](const Term& other) {
            return '(' + a.cel + " && " + other.cel + " || " + a.is_false + " && " +
                   other.is_false + ')';
        };
        return as_condition(negated({Sort::kCondition, agree(b), agree(negated(b))}, sign == "!="));
    }

    Term predicate() {
        Term left = arithmetic(true);
        if (take("~~")) return match(left, pattern_of_like);
        if (take("!~~")) return negated(match(left, pattern_of_like));
        if (take("~")) return match(left, pattern_of_posix);
        if (take("!~")) return negated(match(left, pattern_of_posix));
        const bool is_negated = reader_.take({"not"});
        if (reader_.take({"like"})) return negated(match(left, pattern_of_like), is_negated);
        if (reader_.take({"in"})) return negated(membership(left, list("(", ")")), is_negated);
        if (!reader_.take({"between"})) return is_negated ? fail_here() : left;
        const Term least = arithmetic(true);
        if (!reader_.take({"and"})) return fail_here();
        const Term most = arithmetic(true);
        if (left.is_exact()) guard_common_type(least, most);
        const Term low = compare(left, ">=", least);
        const Term high = compare(left, "<=", most);
        return negated({Sort::kCondition, '(' + low.cel + " && " + high.cel + ')',
                        '(' + low.is_false + " || " + high.is_false + ')'},
                       is_negated);
    }

    Term match(const Term& text,
               std::optional<std::string> (*translate_pattern)(std::string_view)) {
        const Term given = arithmetic(true);
        const auto pattern =
            given.sort == Sort::kLiteral ? translate_pattern(given.cel) : std::nullopt;
        if (!pattern || text.sort != Sort::kText) return fail_at("this pattern");
        return condition_of(text.cel + ".matches(" + cel_string(*pattern) + ')', text.members);
    }

    std::vector<Term> list(std::string_view opener, std::string_view closer) {
        std::vector<Term> terms;
        expect(opener);
        do {
            terms.push_back(expression());
        } while (take(","));
        expect(closer);
        return terms;
    }

    /// Parses `((ARRAY['a', 'b'])::text[])`, which is how pg_dump writes IN.
    std::vector<Term> array() {
        int open = 0;
        while (take("(")) ++open;
        if (!reader_.take({"array"})) fail_here();
        std::vector<Term> terms = list("[", "]");
        for (; open > 0; --open) {
            if (take("::") && !(reader_.take({"text"}) && take("[]"))) fail_here();
            expect(")");
        }
        return terms;
    }

    Term membership(Term left, const std::vector<Term>& elements) {
        if (left.is_exact()) left.sort = Sort::kDecimal;
        const std::string constants = joined(elements, ", ", [&](const Term& element) {
            const bool is_plain = element.members.empty() && element.sort != Sort::kCondition &&
                                  left.sort != Sort::kLiteral;
            if (left.is_exact()) guard_common_type(left, element);
            return checked(is_plain ? coerced(element, left.sort) : std::nullopt, "IN").cel;
        });
        return condition_of(left.cel + " in [" + constants + ']', left.members);
    }

    Term arithmetic(bool is_sum) {
        const auto operand = [&] { return is_sum ? arithmetic(false) : signed_term(); };
        const std::string_view signs = is_sum ? "+-" : "*/%";
        Term left = operand();
        while (reader_.peek().kind == SqlToken::Kind::kSign &&
               signs.contains(reader_.peek().text)) {
            const std::string sign(reader_.peek().text);
            reader_.skip();
            left = calculate(left, sign, operand());
        }
        return left;
    }

    /// Floating-point arithmetic and the quotients of decimals have SQL's own rounding and errors.
    Term calculate(const Term& a, const std::string& sign, const Term& b) {
        const Sort sort = std::max(a.sort, b.sort);
        if (!a.has_arithmetic() || !b.has_arithmetic() ||
            (sort == Sort::kDecimal && (sign == "/" || sign == "%")))
            return checked(std::nullopt, sign);
        // An integer may have been cast to NUMERIC, and must then not overflow at 64 bits.
        const std::string left = sort == Sort::kDecimal ? "decimal(" + a.cel + ')' : a.cel;
        Term result{sort, '(' + left + ' ' + sign + ' ' + b.cel + ')', "", members_of(a, b)};
        if (sort == Sort::kDecimal) return checked(typed_decimal(result, a, sign == "*", b), sign);
        result.digits = std::max(a.digits, b.digits);
        // A remainder overflows with its quotient.
        if (sign == "%")
            guard_integer({sort, a.cel + " / " + b.cel, "", result.members}, a.digits);
        else
            guard_integer(result, result.digits);
        return checked(std::move(result), sign);
    }

    /// Gives the sum, difference or product of `a` and `b` the type that the engine gives it.
    std::optional<Term> typed_decimal(Term result, const Term& a, bool is_product, const Term& b) {
        const bool is_short = std::max(a.digits, b.digits) <= kShortDecimalDigits;
        const int digits_max = is_short ? kShortDecimalDigits : kDecimalDigitsMax;
        const bool rounds = is_product && (a.is_numeric() || b.is_numeric());
        result.scale = is_product && !rounds ? a.scale + b.scale : std::max(a.scale, b.scale);
        if (result.scale >= digits_max || (rounds && result.scale > kNumericScale))
            return std::nullopt;
        result.digits =
            result.scale + (is_product ? a.whole_digits() + b.whole_digits()
                                       : std::max(a.whole_digits(), b.whole_digits()) + 1);
        guard_whole_digits(result, digits_max - result.scale);
        result.digits = std::min(result.digits, digits_max);
        if (!is_product) guard_common_type(a, b, digits_max);
        if (rounds && a.scale + b.scale > kNumericScale) {
            const std::string fraction = "(string(" + result.cel + R"() + ".").split(".")[1])";
            guard(result, "size(" + fraction + ") <= " + std::to_string(kNumericScale),
                  kDecimalOverflow);
        }
        return result;
    }

    Term minus(const Term& term) {
        Term result = calculate({.sort = term.sort, .cel = "0"}, "-", term);
        result.digits = term.digits;
        return result;
    }

    Term signed_term() {
        const bool is_negative = take("-");
        Term term = primary();
        while (take("::")) term = cast(term, type_name());
        if (!is_negative) return term;
        const bool is_digits =
            term.sort == Sort::kInteger && std::ranges::all_of(term.cel, is_digit);
        if (!is_digits) return minus(term);
        term.cel.insert(0, "-");
        return term;
    }

    std::string type_name() {
        if (reader_.take({"character", "varying"})) return "varchar";
        if (reader_.take({"double", "precision"})) return "double";
        if (reader_.take({"timestamp", "with", "time", "zone"})) return "timestamptz";
        if (reader_.take({"timestamp", "without", "time", "zone"})) return "timestamp";
        return schema::take_identifier(reader_).value_or("");
    }

    Term cast(const Term& term, const std::string& name) {
        const auto type = schema::parse_type(name);
        // SQL's FLOAT is a DOUBLE, unlike the schema setting's, and its CHAR has one character.
        if (!type || name == "float" || name.ends_with("char") != (name == "varchar"))
            return fail_at("a cast to " + name);
        const Sort sort = sort_of(*type);
        if (term.sort == Sort::kLiteral && sort == Sort::kText) return term;
        const bool is_number =
            term.sort == Sort::kLiteral && sort >= Sort::kInteger && sort <= Sort::kDouble;
        Term result = checked(
            coerced(is_number ? checked(number_term(term.cel), "a cast") : term, sort), "a cast");
        if (!result.is_exact()) return result;
        const int digits = digits_of(*type);
        if (digits == kOtherIntegerDigits || result.scale > type->scale)
            return fail_at("this cast to " + name);
        if (sort == Sort::kInteger)
            guard_integer(result, digits);
        else
            guard_whole_digits(result, digits - type->scale);
        result.digits = digits;
        result.scale = type->scale;
        return result;
    }

    Term primary() {
        const SqlToken token = reader_.peek();
        if (take("(")) {
            Term term = expression();
            expect(")");
            return term;
        }
        if (token.kind == SqlToken::Kind::kString && token.text.starts_with('\'')) {
            reader_.skip();
            return {Sort::kLiteral, token.value()};
        }
        if (token.kind == SqlToken::Kind::kWord && is_digit(token.text.front())) {
            reader_.skip();
            const auto number = number_term(std::string(token.text));
            return number ? *number : fail_at(token.text);
        }
        if (reader_.take({"true"}) || reader_.take({"false"}))
            return condition_of(token.value(), {});
        const auto name = schema::take_identifier(reader_);
        if (!name) return fail_here();
        if (reader_.peek().kind == SqlToken::Kind::kString) return cast(primary(), *name);
        if (reader_.peek().is_sign('(')) return call(*name);
        const bool is_keyword =
            token.kind == SqlToken::Kind::kWord && std::ranges::count(kValueKeywords, *name) > 0;
        return is_keyword ? fail_at(token.text) : column(*name);
    }

    Term call(const std::string& name) {
        const bool is_length =
            name == "length" || name == "char_length" || name == "character_length";
        if (!is_length && name != "abs") return fail_at("the function " + name);
        Term term = primary();
        if (is_length ? term.sort != Sort::kText : !term.is_exact())
            return checked(std::nullopt, name);
        term.cel = is_length
                       ? "size(" + term.cel + ')'
                       : '(' + term.cel + " < 0 ? " + minus(term).cel + " : " + term.cel + ')';
        if (is_length) term = {Sort::kInteger, term.cel, "", term.members, kIntDigits};
        return checked(std::move(term), name);
    }

    Term column(const std::string& name) {
        const auto found = std::ranges::find_if(row_.columns(), [&](const Field& field) {
            return equal_ignoring_case(field.name, name);
        });
        if (found == row_.columns().end() || found->kind == Field::Kind::kOpaque)
            return fail_at(name);
        const std::string member = cel_string(found->member);
        const bool is_plain = found->kind == Field::Kind::kScalar && !found->is_padded;
        const Term term{is_plain ? sort_of(found->scalar) : Sort::kOther,
                        "value[" + member + ']',
                        "",
                        {member},
                        digits_of(found->scalar),
                        found->scalar.scale};
        return term.sort == Sort::kCondition ? condition_of(term.cel, term.members) : term;
    }

    /// Unquoted, these do not name a column.
    static constexpr std::string_view kValueKeywords[] = {"null",           "user",
                                                          "current_user",   "current_role",
                                                          "session_user",   "current_catalog",
                                                          "current_schema", "current_date",
                                                          "current_time",   "current_timestamp",
                                                          "localtime",      "localtimestamp"};

    SqlReader reader_;
    const RowType& row_;
    int nesting_ = 0;
    /// Each guard ends with `&&`.
    std::string guards_;
    std::string error_;
};

}  // namespace

std::expected<std::string, std::string> translate_check(std::string_view condition,
                                                        const RowType& row) {
    if (condition.size() > kTranslationBytesMax / 4) return std::unexpected("it is too long");
    return CheckTranslator(condition, row).translate();
}

}  // namespace dlog::rules
