/// A token cursor that also parses the literals and IRIs common to SPARQL and Turtle.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "graphs/sparql/error.h"
#include "graphs/sparql/lexer.h"

namespace dlog::sparql {

/// The base class of the SPARQL and RDF parsers. A lexer error appears as the end of the input, and
/// `fail` then reports that error.
class TokenReader {
  protected:
    TokenReader(std::string_view text, std::string base) : base_(std::move(base)), lexer_(text) {}

    /// Restarts at the first token from byte `at` of `text`, and clears any lexer error.
    void start(std::string_view text, std::size_t at);
    void advance();
    bool take_sign(std::string_view sign);
    [[nodiscard]] std::unexpected<Error> fail(std::string message) const;

    /// Reads a literal and returns its term. The current token must start a string or an optionally
    /// signed number, or be the keyword true or false.
    Result<std::string> read_literal();
    /// Reads an IRI and returns its term, `<http://...>`.
    Result<std::string> read_iri();

    /// The current token, not yet consumed.
    Token token_;
    std::optional<Error> broken_;
    std::string base_;
    std::map<std::string, std::string, std::less<>> prefixes_;

  private:
    Lexer lexer_;
};

}  // namespace dlog::sparql
