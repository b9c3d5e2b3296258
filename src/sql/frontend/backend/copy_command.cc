#include "backend/copy_command.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "base/result.h"
#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "contract/copied_rows.h"
#include "contract/import_command.h"

namespace dlog::backend {

namespace {

contract::Error wrong_option(std::string message) {
    return {.sqlstate = sqlstate::kInvalidParameterValue, .message = std::move(message)};
}

/// A token stream with one token of lookahead.
class Tokens {
  public:
    explicit Tokens(std::string_view text) : lexer_(text), now_(lexer_.next()) {}

    [[nodiscard]] const SqlToken& now() const { return now_; }
    SqlToken take() { return std::exchange(now_, lexer_.next()); }
    [[nodiscard]] bool take(std::string_view word) {
        if (!now_.is(word)) return false;
        (void)take();
        return true;
    }
    [[nodiscard]] bool take_sign(char sign) {
        if (!now_.is_sign(sign)) return false;
        (void)take();
        return true;
    }
    /// Consumes a parenthesized span, including the parentheses. Empty if none starts here.
    [[nodiscard]] std::string_view take_parentheses() {
        if (!now_.is_sign('(')) return {};
        const char* const start = now_.text.data();
        for (int depth = 0; now_.kind != SqlToken::Kind::kEnd;) {
            const SqlToken token = take();
            if (token.is_sign('(')) ++depth;
            if (token.is_sign(')') && --depth == 0) {
                return {start, token.text.data() + 1};
            }
        }
        return {};
    }

  private:
    SqlLexer lexer_;
    SqlToken now_;
};

contract::Error refused(std::string message, std::string hint = {}) {
    return {.sqlstate = sqlstate::kFeatureNotSupported,
            .message = std::move(message),
            .hint = std::move(hint)};
}

/// Parses a single-character option, as in DELIMITER ';'.
contract::Result<char> one_byte(const SqlToken& token, std::string_view option) {
    const std::string value = token.value();
    const bool is_one = token.kind == SqlToken::Kind::kString && value.size() == 1 &&
                        value[0] != '\n' && value[0] != '\r' && value[0] != '\0';
    if (is_one) return value[0];
    // Clients often write '\t' instead of E'\t'.
    if (token.kind == SqlToken::Kind::kString && value == "\\t") return '\t';
    return unexpected(wrong_option("COPY " + std::string(option) + " must be one character"));
}

/// Reads options in both syntaxes: a name and a value. The legacy syntax omits some values.
class OptionReader {
  public:
    OptionReader(Tokens& tokens, CopyCommand& command)
        : tokens_(tokens), command_(command), format_(command.format) {}

    [[nodiscard]] contract::Result<void> read() {
        (void)tokens_.take("with");
        const bool is_list = tokens_.now().is_sign('(');
        if (is_list) (void)tokens_.take();
        while (tokens_.now().kind != SqlToken::Kind::kEnd && !tokens_.now().is_sign(')')) {
            DLOG_TRY(read_one(is_list));
            if (is_list && tokens_.now().is_sign(',')) (void)tokens_.take();
        }
        if (is_list) (void)tokens_.take();
        if (tokens_.now().kind != SqlToken::Kind::kEnd) {
            return contract::fail(
                sqlstate::kSyntaxError,
                "syntax error at or near \"" + std::string(tokens_.now().text) + "\"");
        }
        return finish();
    }

  private:
    /// Reads the columns of a FORCE option. The legacy syntax has no parentheses.
    contract::Result<void> read_forced(const std::string& option, bool is_list) {
        const bool is_quote = option == "force_quote";
        if (is_quote == command_.is_from_client)
            return unexpected(refused("COPY " + option + " is available only using COPY " +
                                      (is_quote ? "TO" : "FROM")));
        if (is_quote && tokens_.take_sign('*')) {
            format_.quotes_all = true;
            return {};
        }
        auto& names = is_quote                 ? format_.forced_quotes
                      : option == "force_null" ? format_.forced_nulls
                                               : format_.forced_strings;
        bool is_valid = !is_list || tokens_.take_sign('(');
        do {
            const SqlToken name = tokens_.take();
            is_valid &= name.kind == SqlToken::Kind::kWord || name.kind == SqlToken::Kind::kName;
            names.insert(name.value());
        } while (tokens_.take_sign(','));
        if (is_valid && (!is_list || tokens_.take_sign(')'))) return {};
        return contract::fail(sqlstate::kSyntaxError, option + " requires a list of columns");
    }

    contract::Result<void> read_one(bool is_list) {
        const SqlToken name = tokens_.take();
        const bool is_format = name.is("csv") || name.is("binary") || name.is("text");
        std::string option = is_format ? "format" : name.value();
        if (!is_list && name.is("force")) {
            if (tokens_.take("not")) option += "_not";
            option += '_' + tokens_.take().value();
        }
        if (!given_.insert(option).second) {
            return unexpected(contract::Error{.sqlstate = sqlstate::kSyntaxError,
                                              .message = "conflicting or redundant options",
                                              .detail = option + " is specified twice"});
        }
        if (is_format) return set_format(name);
        if (name.is("format")) return set_format(tokens_.take());
        if (name.is("header")) {
            const bool has_value =
                is_list && !tokens_.now().is_sign(',') && !tokens_.now().is_sign(')');
            format_.has_header = true;
            return has_value ? set_header(tokens_.take()) : contract::Result<void>();
        }
        // pgbench sends FREEZE. It only saves PostgreSQL a later VACUUM, so it is ignored.
        if (name.is("freeze")) {
            if (is_list && !tokens_.now().is_sign(',') && !tokens_.now().is_sign(')'))
                (void)tokens_.take();
            return {};
        }
        if (option == "force_quote" || option == "force_null" || option == "force_not_null")
            return read_forced(option, is_list);
        (void)tokens_.take("as");
        const SqlToken value = tokens_.take();
        if (name.is("null")) {
            null_ = value.value();
            return {};
        }
        if (name.is("encoding")) return set_encoding(value.value());
        char* const byte = name.is("delimiter") ? &delimiter_
                           : name.is("quote")   ? &format_.quote
                           : name.is("escape")  ? &escape_
                                                : nullptr;
        if (byte == nullptr) {
            return unexpected(refused("unknown COPY option \"" + std::string(name.text) + "\"",
                                      "Use FORMAT, HEADER, DELIMITER, NULL, QUOTE, ESCAPE, "
                                      "ENCODING, FORCE_QUOTE, FORCE_NULL or FORCE_NOT_NULL."));
        }
        DLOG_TRY_ASSIGN(*byte, one_byte(value, name.text));
        return {};
    }

    contract::Result<void> set_header(const SqlToken& value) {
        const std::string word =
            SqlToken{.kind = SqlToken::Kind::kWord, .text = value.value()}.value();
        if (word == "true" || word == "on" || word == "1") return {};
        format_.has_header = word == "match";
        format_.must_match_header = word == "match";
        if (word == "match" || word == "false" || word == "off" || word == "0") return {};
        return contract::fail(sqlstate::kSyntaxError,
                              "header requires a Boolean value or \"match\"");
    }

    contract::Result<void> set_encoding(const std::string& name) {
        format_.encoding = pgtypes::encoding_named(name);
        if (format_.encoding) return {};
        return unexpected(refused("unknown COPY encoding \"" + name + "\"",
                                  "Convert the data with iconv -f " + name + " -t UTF-8."));
    }

    contract::Result<void> set_format(const SqlToken& format) {
        const std::string name = format.value();
        format_.is_csv = name == "csv";
        format_.is_binary = name == "binary";
        format_.file = name == "parquet" ? std::optional(contract::FileFormat::kParquet)
                       : name == "arrow" ? std::optional(contract::FileFormat::kArrow)
                                         : std::nullopt;
        if (name == "csv" || name == "text" || format_.is_binary || format_.file) return {};
        return unexpected(refused("unknown COPY format \"" + name + "\"",
                                  command_.is_from_client
                                      ? "Use text, csv, binary, json, parquet, arrow or auto."
                                      : "Use text, csv, binary, parquet or arrow."));
    }

    contract::Result<void> finish() {
        if ((format_.file || format_.is_binary) && given_.size() > given_.count("format")) {
            return unexpected(wrong_option(
                "HEADER, DELIMITER, NULL, QUOTE, ESCAPE and ENCODING require text or csv"));
        }
        if (format_.must_match_header && !command_.is_from_client) {
            return unexpected(refused("cannot use \"match\" with HEADER in COPY TO"));
        }
        for (const std::string_view option :
             {"quote", "escape", "force_quote", "force_null", "force_not_null"}) {
            if (format_.is_csv || !given_.contains(option)) continue;
            return unexpected(
                refused("COPY " + std::string(option) + " available only in CSV mode"));
        }
        format_.delimiter = delimiter_ != '\0' ? delimiter_ : format_.is_csv ? ',' : '\t';
        format_.escape = escape_ != '\0' ? escape_ : format_.quote;
        format_.null = null_ ? *std::move(null_) : format_.is_csv ? "" : "\\N";
        return check_signs();
    }

    /// Rejects delimiter, quote and NULL options that would make values ambiguous.
    [[nodiscard]] contract::Result<void> check_signs() const {
        constexpr std::string_view kNeverDelimiters = "\\.abcdefghijklmnopqrstuvwxyz0123456789";
        if (!format_.is_csv && kNeverDelimiters.contains(format_.delimiter)) {
            return unexpected(wrong_option(std::string("COPY delimiter cannot be \"") +
                                           format_.delimiter + "\""));
        }
        if (format_.is_csv && format_.delimiter == format_.quote) {
            return unexpected(wrong_option("COPY delimiter and quote must be different"));
        }
        if (format_.null.find_first_of("\r\n") != std::string::npos) {
            return unexpected(
                wrong_option("COPY null representation cannot use newline or carriage return"));
        }
        if (format_.null.contains(format_.delimiter)) {
            return unexpected(
                wrong_option("COPY delimiter must not appear in the NULL specification"));
        }
        if (format_.is_csv && format_.null.contains(format_.quote)) {
            return unexpected(
                wrong_option("CSV quote character must not appear in the NULL specification"));
        }
        return {};
    }

    Tokens& tokens_;
    const CopyCommand& command_;
    CopyFormat& format_;
    std::set<std::string, std::less<>> given_;
    char delimiter_ = '\0';
    char escape_ = '\0';
    std::optional<std::string> null_;
};

}  // namespace

contract::Result<void> CopyFormat::check_columns(std::span<const contract::Column> columns) const {
    for (const auto* const names : {&forced_nulls, &forced_strings, &forced_quotes})
        for (const std::string& name : *names)
            if (!std::ranges::contains(columns, name, &contract::Column::name))
                return contract::fail("42P10", "column \"" + name + "\" is not referenced by COPY");
    return {};
}

std::string CopyCommand::select() const {
    if (!query.empty()) return std::string(query);
    std::string text = "SELECT ";
    text += columns.empty() ? "*" : columns.substr(1, columns.size() - 2);
    return text.append(" FROM ").append(table).append(columns.empty() ? contract::kCopiedTableAlias
                                                                      : "");
}

contract::Result<std::optional<CopyCommand>> parse_copy(std::string_view text) {
    Tokens tokens(text);
    CopyCommand command;
    if (!tokens.take("copy")) return std::nullopt;
    DLOG_TRY_ASSIGN(const auto import, contract::parse_import(text));
    if (import) {
        command.is_from_client = true;
        command.format.is_binary = true;
        command.import = text;
        return command;
    }
    const std::string_view query = tokens.take_parentheses();
    if (!query.empty()) {
        command.query = query.substr(1, query.size() - 2);
    } else {
        const char* const start = tokens.now().text.data();
        const char* end = start;
        while (tokens.now().kind == SqlToken::Kind::kWord ||
               tokens.now().kind == SqlToken::Kind::kName || tokens.now().is_sign('.')) {
            if (tokens.now().is("to") || tokens.now().is("from")) break;
            end = tokens.now().text.data() + tokens.now().text.size();
            (void)tokens.take();
        }
        command.table = {start, end};
        command.columns = tokens.take_parentheses();
    }
    command.is_from_client = tokens.take("from");
    if (!command.is_from_client && !tokens.take("to")) return std::nullopt;
    if (!tokens.take("stdin") && !tokens.take("stdout")) return std::nullopt;
    if (command.is_from_client && !command.query.empty()) return std::nullopt;
    DLOG_TRY(OptionReader(tokens, command).read());
    return command;
}

}  // namespace dlog::backend
