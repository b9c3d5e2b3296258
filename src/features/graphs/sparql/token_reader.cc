#include "graphs/sparql/token_reader.h"

#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {

void TokenReader::start(std::string_view text, std::size_t at) {
    lexer_ = Lexer(text, at);
    broken_.reset();
    advance();
}

void TokenReader::advance() {
    auto next = lexer_.next();
    if (next) {
        token_ = *std::move(next);
        return;
    }
    if (!broken_) broken_ = std::move(next).error();
    token_ = {.at = broken_->at, .end = broken_->at};
}

bool TokenReader::take_sign(std::string_view sign) {
    if (!token_.is_sign(sign)) return false;
    advance();
    return true;
}

std::unexpected<Error> TokenReader::fail(std::string message) const {
    if (broken_) return std::unexpected(*broken_);
    return std::unexpected(Error{token_.at, std::move(message)});
}

Result<std::string> TokenReader::read_literal() {
    std::string text;
    if (token_.is_sign("+") || token_.is_sign("-")) {
        text = token_.text;
        advance();
        if (!token_.is_number()) return fail("expected a number");
    }
    const Token token = token_;
    advance();
    text += token.text;
    switch (token.kind) {
        case TokenKind::kInteger:
            return xsd_term(text, "integer");
        case TokenKind::kDecimal:
            return xsd_term(text, "decimal");
        case TokenKind::kDouble:
            return xsd_term(text, "double");
        case TokenKind::kWord:
            return xsd_term(lower_ascii(text[0]) == 't' ? "true" : "false", "boolean");
        default:
            break;
    }
    if (token_.kind == TokenKind::kTag) {
        const std::string language = token_.text;
        advance();
        return language_term(text, language);
    }
    if (!take_sign("^^")) return text_term(text);
    DLOG_TRY_ASSIGN(const std::string datatype, read_iri());
    return typed_term(text, std::string_view(datatype).substr(1, datatype.size() - 2));
}

Result<std::string> TokenReader::read_iri() {
    std::string iri;
    if (token_.kind == TokenKind::kIri) {
        iri = resolve_iri(base_, token_.text);
    } else if (token_.kind == TokenKind::kName) {
        const std::size_t colon = token_.text.find(':');
        const auto prefix = prefixes_.find(std::string_view(token_.text).substr(0, colon));
        if (prefix == prefixes_.end())
            return fail("undeclared prefix; add PREFIX " + token_.text.substr(0, colon + 1) +
                        " <http://...>");
        iri = prefix->second + token_.text.substr(colon + 1);
    } else {
        return fail("expected an IRI, <http://...> or prefix:name");
    }
    advance();
    return iri_term(iri);
}

}  // namespace dlog::sparql
