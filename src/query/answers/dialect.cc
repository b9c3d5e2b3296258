#include "answers/dialect.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <utility>
#include <vector>

#include "answers/array_text.h"
#include "answers/values.h"
#include "base/sql_lexer.h"

namespace dlog::answers {

namespace {

using Token = SqlToken;
using Kind = Token::Kind;

/// Functions that the engine has with another meaning. Those on the right are duck/pg_catalog.cc's.
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kFunctions = {{
    {"version", "pg_version"},
    {"current_schema", "pg_current_schema"},
    {"current_schemas", "pg_current_schemas"},
    {"current_setting", "pg_setting"},
    {"generate_subscripts", "pg_subscripts"},
    {"json_build_object", "json_object"},
}};

/// Views of `information_schema` that have PostgreSQL's names of schemas and types.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kInformation = {{
    {"tables", "information_tables"},
    {"columns", "information_columns"},
    {"schemata", "information_schemata"},
}};

/// Types whose values are numbers that stand for names, and what finds the number.
constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kNumberedNames = {{
    {"regclass", "to_regclass"},
    {"regtype", "to_regtype"},
    {"regproc", "to_regproc"},
    {"regnamespace", ""},
    {"regrole", ""},
}};

template <class Table>
const std::pair<std::string_view, std::string_view>* find(const Table& table, const Token& token) {
    const auto found =
        std::ranges::find_if(table, [&](const auto& row) { return token.is(row.first); });
    return found == table.end() ? nullptr : &*found;
}

class Translator {
  public:
    Translator(std::string_view text, std::span<const std::int32_t> types)
        : text_(text), types_(types), done_(text.data()) {
        SqlLexer lexer(text);
        do {
            tokens_.push_back(lexer.next());
        } while (tokens_.back().kind != Kind::kEnd);
    }

    std::string translate() {
        while (at(0).kind != Kind::kEnd) {
            if (!translate_here()) ++position_;
        }
        return std::move(result_.append(done_, text_.data() + text_.size()));
    }

  private:
    [[nodiscard]] const Token& at(std::size_t ahead) const {
        return tokens_[std::min(position_ + ahead, tokens_.size() - 1)];
    }
    [[nodiscard]] static const char* end_of(const Token& token) {
        return token.text.data() + token.text.size();
    }
    /// Says `words` instead of the next `count` tokens.
    bool replace(std::size_t count, std::string_view words) {
        result_.append(done_, at(0).text.data()).append(words);
        position_ += count;
        done_ = end_of(tokens_[position_ - 1]);
        return true;
    }

    /// Returns false when the token stays as it is.
    bool translate_here() {
        const Token& token = at(0);
        if (token.kind == Kind::kParameter) return type_parameter();
        if (token.kind == Kind::kString) return look_up_name(0, 1);
        if (token.is_sign('~') || token.is_sign('!')) return match_anywhere();
        if (token.kind != Kind::kWord) return false;
        if (token.is("pg_catalog") && at(1).is_sign('.')) return replace(2, "");
        if (token.is("information_schema") && at(1).is_sign('.')) {
            if (at(2).is("_pg_expandarray")) return replace(2, "");
            const auto* const view = find(kInformation, at(2));
            return view != nullptr && replace(3, view->second);
        }
        if (token.is("select")) return read_search_path();
        if (token.is("pg_index") || token.is("i_indoption")) return read_index_options();
        if (token.is("operator")) return say_operator();
        if (token.is("collate")) return leave_out_collation();
        if (token.is("cast") && at(1).is_sign('(') && at(2).kind == Kind::kString &&
            at(3).is("as")) {
            return look_up_cast_name();
        }
        if (token.is("any") || token.is("all")) return read_list();
        if (at(1).is_sign('(')) {
            if (const auto* const function = find(kFunctions, token)) {
                return replace(1, function->second);
            }
        }
        // A number that is made a name: only as something to show.
        return find(kNumberedNames, token) != nullptr && is_after_cast() && replace(1, "VARCHAR");
    }

    [[nodiscard]] bool is_after_cast() const {
        std::size_t before = position_;
        // pg_catalog.regclass
        if (before >= 2 && tokens_[before - 1].is_sign('.')) before -= 2;
        if (before == 0) return false;
        return tokens_[before - 1].is_sign(':') || tokens_[before - 1].is("as");
    }

    bool type_parameter() {
        std::size_t number = 0;
        std::from_chars(at(0).text.data() + 1, end_of(at(0)), number);
        if (number == 0 || number > types_.size()) return false;
        const auto type = type_of(types_[number - 1]);
        // The engine keeps all digits of a number, but not those of numbers in a list.
        const bool is_open =
            !type || type->type == (type->is_list ? engine::Type::kNumeric : engine::Type::kText);
        if (is_open) return false;
        return replace(1, "CAST(" + std::string(at(0).text) + " AS " + sql_name(*type) + ")");
    }

    /// 'events'::regclass: the name is at `name`, the signs behind it.
    bool look_up_name(std::size_t name, std::size_t next) {
        if (!at(next).is_sign(':') || !at(next + 1).is_sign(':')) return false;
        next += 2;
        if (at(next).is("pg_catalog") && at(next + 1).is_sign('.')) next += 2;
        const auto* const type = find(kNumberedNames, at(next));
        if (type == nullptr || type->second.empty()) return false;
        return replace(next + 1, look_up(type->second, at(name)));
    }
    /// CAST('events' AS REGCLASS)
    bool look_up_cast_name() {
        const std::size_t type_at = at(4).is("pg_catalog") && at(5).is_sign('.') ? 6 : 4;
        const auto* const type = find(kNumberedNames, at(type_at));
        if (type == nullptr || type->second.empty() || !at(type_at + 1).is_sign(')')) return false;
        return replace(type_at + 2, look_up(type->second, at(2)));
    }
    static std::string look_up(std::string_view function, const Token& name) {
        return std::string(function) + "(" + std::string(name.text) + ")";
    }

    /// OPERATOR(pg_catalog.=)
    bool say_operator() {
        if (!at(1).is_sign('(') || !at(2).is("pg_catalog") || !at(3).is_sign('.')) return false;
        std::size_t next = 4;
        while (at(next).kind == Kind::kSign && !at(next).is_sign(')')) ++next;
        if (next == 4 || !at(next).is_sign(')')) return false;
        const std::string_view sign(at(4).text.data(), end_of(at(next - 1)));
        if (is_match(sign) && is_operand(at(next + 1))) {
            return replace(next + 2, matched(sign, at(next + 1)));
        }
        return replace(next + 1, " " + std::string(sign) + " ");
    }

    /// The engine's texts have no order but that of their bytes.
    bool leave_out_collation() {
        const std::size_t name = at(1).is("pg_catalog") && at(2).is_sign('.') ? 3 : 1;
        const std::string value = at(name).value();
        return (value == "default" || value == "C" || value == "c") && replace(name + 1, "");
    }

    [[nodiscard]] static bool is_match(std::string_view sign) {
        return sign == "~" || sign == "!~" || sign == "~*" || sign == "!~*";
    }
    [[nodiscard]] static bool is_operand(const Token& token) {
        return token.kind == Kind::kString || token.kind == Kind::kParameter;
    }
    /// The engine's ~ wants the whole text to match.
    [[nodiscard]] static std::string matched(std::string_view sign, const Token& pattern) {
        const bool ignores_case = sign.ends_with('*');
        std::string text = sign.starts_with('!') ? " !~ ('" : " ~ ('";
        text += ignores_case ? "(?is)" : "(?s)";
        return text.append(".*(?:' || ").append(pattern.text).append(" || ').*')");
    }
    bool match_anywhere() {
        std::size_t next = 1;
        while (at(next).kind == Kind::kSign && at(next).text.data() == end_of(at(next - 1)) &&
               std::string_view("~*!").contains(at(next).text[0])) {
            ++next;
        }
        const std::string_view sign(at(0).text.data(), end_of(at(next - 1)));
        if (is_match(sign) && is_operand(at(next)))
            return replace(next + 1, matched(sign, at(next)));
        // Not to be looked at again from within, as in ~~.
        position_ += next;
        return true;
    }

    /// x = ANY ('{a,b}'), with or without ::text[] behind the string. The list gets no type:
    /// the engine gives its elements that of x.
    bool read_list() {
        if (!at(1).is_sign('(') || at(2).kind != Kind::kString) return false;
        const std::size_t end = at(3).is_sign(':') && at(6).is_sign('[') ? 8 : 3;
        const std::string text = at(2).value();
        ArrayText elements(text);
        if (!at(end).is_sign(')') || !elements.is_good()) return false;
        std::string list;
        std::string element;
        while (true) {
            const ArrayText::Next next = elements.next(element);
            if (next == ArrayText::Next::kBroken) return false;
            if (next == ArrayText::Next::kEnd) break;
            list += list.empty() ? "" : ", ";
            list += next == ArrayText::Next::kNull ? "NULL" : quoted(element);
        }
        return replace(end + 1, std::string(at(0).text) + " ([" + list + "])");
    }
    static std::string quoted(std::string_view text) {
        std::string literal = "'";
        for (const char c : text) literal.append(c == '\'' ? 2 : 1, c);
        return literal + "'";
    }

    /// `pg_index.indoption` is a list here. In PostgreSQL it is a vector, which JDBC counts from 0
    /// and SQLAlchemy reads as numbers with blanks between them.
    bool read_index_options() {
        if (at(0).is("i_indoption") && at(1).is_sign('['))
            return replace(2, std::string(at(0).text) + "[1 + ");
        return at(2).is("indoption") && at(3).is_sign(',') && at(8).is("reloptions") &&
               replace(3, "array_to_string(pg_index.indoption, ' ') AS indoption");
    }

    /// Grafana finds out which schemas the search path has, with an array as a table.
    bool read_search_path() {
        if (!at(1).is("case") || !at(3).is("trim") || !at(5).is("s") || !at(7).is("i"))
            return false;
        std::size_t end = 1;
        for (int depth = 0; depth >= 0 && at(end).kind != Kind::kEnd; ++end) {
            depth += at(end).is_sign('(') ? 1 : at(end).is_sign(')') ? -1 : 0;
        }
        return replace(end - 1, "SELECT 'public'");
    }

    const std::string_view text_;
    const std::span<const std::int32_t> types_;
    std::vector<Token> tokens_;
    std::size_t position_ = 0;
    std::string result_;
    const char* done_;  ///< in `text_`: what stands before it was said
};

}  // namespace

std::string in_engine_words(std::string_view text, std::span<const std::int32_t> parameter_types) {
    return Translator(text, parameter_types).translate();
}

}  // namespace dlog::answers
