/// Goes through a text token by token, and reads the literals that SPARQL and Turtle share.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "sparql/error.h"
#include "sparql/lexer.h"

namespace dlog::sparql {

/// The base class of both readers. A token that cannot be read counts as the end of
/// the text, until `fail` tells why.
class TokenReader {
  protected:
    explicit TokenReader(std::string_view text = {}) : lexer_(text) {}
    TokenReader(const TokenReader&) = default;
    TokenReader(TokenReader&&) = default;
    TokenReader& operator=(const TokenReader&) = default;
    TokenReader& operator=(TokenReader&&) = default;
    ~TokenReader() = default;

    /// Goes to the first token of `text` from the byte `at` on, and forgets what was wrong before.
    void start(std::string_view text, std::size_t at);
    void advance();
    bool take_sign(std::string_view sign);
    [[nodiscard]] std::unexpected<Error> fail(std::string message) const;

    /// Reads a literal and returns its term. The current token must begin a text or a number, which
    /// may have a sign, or be the word true or false.
    Result<std::string> read_literal();
    /// Reads an IRI and returns its term, `<http://...>`.
    virtual Result<std::string> read_iri() = 0;

    /// The one that is read next.
    Token token_;
    std::optional<Error> broken_;

  private:
    Lexer lexer_;
};

}  // namespace dlog::sparql
