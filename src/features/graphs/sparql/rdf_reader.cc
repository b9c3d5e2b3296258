#include "graphs/sparql/rdf_reader.h"

#include <utility>

#include "base/result.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {

Result<std::size_t> RdfReader::read(std::string_view text, bool is_last, std::vector<Fact>& facts) {
    facts_ = &facts;
    end_ = 0;
    while (true) {
        const std::size_t count = facts.size();
        const std::size_t begin = end_;
        const std::uint64_t blanks = blanks_;
        const bool was_in_graph = is_in_graph_;
        auto graph = graph_;
        depth_ = 0;
        start(text, end_);
        const bool is_end = token_.kind == TokenKind::kEnd && !broken_;
        const auto statement = is_end ? Result<void>() : read_statement();
        // A statement at the end of this chunk may continue in the next.
        const bool may_go_on = !is_last && (!statement || is_end || end_ == text.size());
        if (may_go_on) {
            facts.resize(count);
            blanks_ = blanks;
            is_in_graph_ = was_in_graph;
            graph_ = std::move(graph);
            return begin;
        }
        if (!statement) return std::unexpected(statement.error());
        if (!is_end) continue;
        if (is_in_graph_) return fail("the graph has no closing }");
        return text.size();
    }
}

Result<void> RdfReader::read_statement() {
    if (token_.is_sign("}") && is_in_graph_) {
        is_in_graph_ = false;
        graph_.clear();
        end_ = token_.end;
        return {};
    }
    const auto begin_graph = [&]() -> Result<void> {
        if (is_in_graph_) return fail("graphs cannot be nested");
        is_in_graph_ = true;
        end_ = token_.end;
        return {};
    };
    if (token_.is_sign("{")) return begin_graph();
    const bool is_tag = token_.kind == TokenKind::kTag;
    const bool is_prefix = token_.text == "prefix" && is_tag;
    if (is_prefix || (is_tag && token_.text == "base")) return read_directive(is_prefix, true);
    if (token_.is_word("PREFIX") || token_.is_word("BASE")) {
        return read_directive(token_.is_word("PREFIX"), false);
    }
    if (token_.is_word("GRAPH")) {
        advance();
        DLOG_TRY_ASSIGN(graph_, read_node(false));
        return token_.is_sign("{") ? begin_graph() : fail("expected {");
    }
    return read_triples();
}

Result<void> RdfReader::read_directive(bool is_prefix, bool has_dot) {
    advance();
    std::string name;
    if (is_prefix) {
        if (token_.kind != TokenKind::kName || !token_.text.ends_with(':'))
            return fail("expected a prefix, such as foaf:");
        name = token_.text.substr(0, token_.text.size() - 1);
        advance();
    }
    if (token_.kind != TokenKind::kIri) return fail("expected <http://...>");
    std::string iri = resolve_iri(base_, token_.text);
    end_ = token_.end;
    if (has_dot) {
        advance();
        if (!token_.is_sign(".")) return fail("expected . after @prefix or @base");
        end_ = token_.end;
    }
    (is_prefix ? prefixes_[name] : base_) = std::move(iri);
    return {};
}

Result<void> RdfReader::read_triples() {
    const std::size_t before = facts_->size();
    const bool may_be_graph = !is_in_graph_ && !token_.is_sign("(");
    DLOG_TRY_ASSIGN(const std::string subject, read_node(false));
    if (may_be_graph && token_.is_sign("{") && facts_->size() == before) {
        graph_ = subject;
        is_in_graph_ = true;
        end_ = token_.end;
        return {};
    }
    const bool is_whole = facts_->size() > before && (token_.is_sign(".") || token_.is_sign("}"));
    if (!is_whole) DLOG_TRY(read_properties(subject));
    // N-Quads names the graph at the end.
    const bool has_graph = !is_in_graph_ && facts_->size() == before + 1 && !token_.is_sign(".") &&
                           token_.kind != TokenKind::kEnd;
    if (has_graph) {
        DLOG_TRY_ASSIGN(facts_->back().graph, read_node(false));
    }
    return end_statement();
}

Result<void> RdfReader::end_statement() {
    if (token_.is_sign(".")) {
        end_ = token_.end;
        return {};
    }
    if (!is_in_graph_ || !token_.is_sign("}")) return fail("expected . at the end of a statement");
    end_ = token_.at;
    return {};
}

Result<void> RdfReader::read_properties(const std::string& subject) {
    while (true) {
        std::string predicate;
        if (token_.kind == TokenKind::kWord && token_.text == "a") {
            predicate = iri_term(std::string(kRdf) + "type");
            advance();
        } else {
            DLOG_TRY_ASSIGN(predicate, read_iri());
        }
        do {
            DLOG_TRY_ASSIGN(std::string object, read_node(true));
            add(subject, predicate, std::move(object));
        } while (take_sign(","));
        if (!token_.is_sign(";")) return {};
        while (take_sign(";")) {
        }
        if (token_.is_sign(".") || token_.is_sign("]") || token_.is_sign("}")) return {};
    }
}

void RdfReader::add(std::string subject, std::string predicate, std::string object) {
    facts_->push_back({std::move(subject), std::move(predicate), std::move(object), graph_});
}

Result<std::string> RdfReader::read_node(bool is_object) {
    if (token_.kind == TokenKind::kBlank) {
        std::string term = "_:" + blank_prefix_ + token_.text;
        advance();
        return term;
    }
    if (token_.is_sign("[") || token_.is_sign("(")) {
        if (depth_ == kDepthMax)
            return fail("brackets can be nested at most " + std::to_string(kDepthMax) +
                        " levels deep");
        ++depth_;
        auto node = token_.is_sign("[") ? read_blank_properties() : read_collection();
        --depth_;
        return node;
    }
    if (!is_object) return read_iri();
    const bool is_word = token_.kind == TokenKind::kWord;
    if (is_word && token_.text != "true" && token_.text != "false")
        return std::unexpected(Error{token_.at, "expected an IRI, a blank node or a literal"});
    const bool is_literal = is_word || token_.kind == TokenKind::kString || token_.is_number() ||
                            token_.is_sign("+") || token_.is_sign("-");
    return is_literal ? read_literal() : read_iri();
}

std::string RdfReader::new_blank() {
    return "_:" + blank_prefix_ + "-" + std::to_string(++blanks_);
}

Result<std::string> RdfReader::read_blank_properties() {
    advance();
    std::string node = new_blank();
    if (take_sign("]")) return node;
    DLOG_TRY(read_properties(node));
    if (!take_sign("]")) return fail("expected ]");
    return node;
}

Result<std::string> RdfReader::read_collection() {
    advance();
    const std::string rdf(kRdf);
    std::string head = iri_term(rdf + "nil");
    std::string cell;
    while (!take_sign(")")) {
        std::string next = new_blank();
        if (cell.empty())
            head = next;
        else
            add(cell, iri_term(rdf + "rest"), next);
        DLOG_TRY_ASSIGN(std::string element, read_node(true));
        add(next, iri_term(rdf + "first"), std::move(element));
        cell = std::move(next);
    }
    if (!cell.empty()) add(cell, iri_term(rdf + "rest"), iri_term(rdf + "nil"));
    return head;
}

}  // namespace dlog::sparql
