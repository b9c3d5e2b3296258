#include "graphs/engine/sparql_results.h"

#include <utility>

#include "base/joined.h"
#include "base/json_text.h"
#include "base/quotes.h"
#include "schema/triples.h"

namespace dlog::graphs {

namespace {

std::string term_text(const schema::TermView& view) {
    return view.kind == schema::TermKind::kLiteral ? schema::unescaped(view.text)
                                                   : std::string(view.text);
}

/// https://www.w3.org/TR/sparql11-results-json/
class JsonWriter final : public ResultWriter {
  public:
    std::string begin(std::span<const std::string> variables) override {
        variables_.assign(variables.begin(), variables.end());
        std::string text = R"({"head":{"vars":[)";
        for (const std::string& variable : variables) {
            if (&variable != variables.data()) text += ',';
            append_json_string(text, variable);
        }
        return text + R"(]},"results":{"bindings":[)";
    }

    std::string row(std::span<const Term> terms) override {
        std::string text = std::exchange(has_rows_, true) ? ",\n{" : "\n{";
        for (std::size_t i = 0; i < terms.size(); ++i) {
            const auto view = terms[i] ? schema::view_term(*terms[i]) : std::nullopt;
            if (!view) continue;
            if (text.back() != '{') text += ',';
            append_json_string(text, variables_[i]);
            text += R"(:{"type":)";
            text += view->kind == schema::TermKind::kIri     ? R"("uri")"
                    : view->kind == schema::TermKind::kBlank ? R"("bnode")"
                                                             : R"("literal")";
            add(text, "value", term_text(*view));
            if (!view->language.empty()) add(text, "xml:lang", view->language);
            if (!view->datatype.empty()) add(text, "datatype", view->datatype);
            text += '}';
        }
        return text + '}';
    }

    std::string end() override { return "]}}\n"; }

  private:
    static void add(std::string& text, std::string_view name, std::string_view value) {
        text.append(",\"").append(name).append("\":");
        append_json_string(text, value);
    }

    std::vector<std::string> variables_;
    bool has_rows_ = false;
};

/// Escapes a string for XML, dropping characters that XML 1.0 does not allow.
std::string xml_text(std::string_view text) {
    std::string escaped;
    for (const char c : text) {
        const bool is_control = static_cast<unsigned char>(c) < 0x20 && c != '\t' && c != '\n';
        if (c == '&') {
            escaped += "&amp;";
        } else if (c == '<') {
            escaped += "&lt;";
        } else if (c == '>') {
            escaped += "&gt;";
        } else if (c == '"') {
            escaped += "&quot;";
        } else if (c == '\r') {
            escaped += "&#13;";
        } else if (!is_control) {
            escaped += c;
        }
    }
    return escaped;
}

constexpr std::string_view kXmlHead =
    "<?xml version=\"1.0\"?>\n<sparql xmlns=\"http://www.w3.org/2005/sparql-results#\">\n<head>";

/// https://www.w3.org/TR/rdf-sparql-XMLres/
class XmlWriter final : public ResultWriter {
  public:
    std::string begin(std::span<const std::string> variables) override {
        variables_.assign(variables.begin(), variables.end());
        std::string text(kXmlHead);
        for (const std::string& variable : variables)
            text += "<variable name=\"" + xml_text(variable) + "\"/>";
        return text + "</head>\n<results>\n";
    }

    std::string row(std::span<const Term> terms) override {
        std::string text = "<result>";
        for (std::size_t i = 0; i < terms.size(); ++i) {
            const auto view = terms[i] ? schema::view_term(*terms[i]) : std::nullopt;
            if (!view) continue;
            const std::string name = view->kind == schema::TermKind::kIri     ? "uri"
                                     : view->kind == schema::TermKind::kBlank ? "bnode"
                                                                              : "literal";
            text += "<binding name=\"" + xml_text(variables_[i]) + "\"><" + name;
            if (!view->language.empty()) text += " xml:lang=\"" + xml_text(view->language) + '"';
            if (!view->datatype.empty()) text += " datatype=\"" + xml_text(view->datatype) + '"';
            text += ">" + xml_text(term_text(*view)) + "</" + name + "></binding>";
        }
        return text + "</result>\n";
    }

    std::string end() override { return "</results>\n</sparql>\n"; }

  private:
    std::vector<std::string> variables_;
};

/// https://www.w3.org/TR/sparql11-results-csv-tsv/
class CsvWriter final : public ResultWriter {
  public:
    std::string begin(std::span<const std::string> variables) override {
        return joined(variables, ",") + "\r\n";
    }

    std::string row(std::span<const Term> terms) override {
        std::string text;
        for (std::size_t i = 0; i < terms.size(); ++i) {
            if (i > 0) text += ',';
            const auto view = terms[i] ? schema::view_term(*terms[i]) : std::nullopt;
            if (!view) continue;
            if (view->kind == schema::TermKind::kBlank) text += "_:";
            const std::string value = term_text(*view);
            const bool is_plain = value.find_first_of("\",\r\n") == std::string::npos;
            text += is_plain ? value : in_quotes(value, '"');
        }
        return text + "\r\n";
    }

    std::string end() override { return {}; }
};

class TsvWriter final : public ResultWriter {
  public:
    std::string begin(std::span<const std::string> variables) override {
        return joined(variables, "\t", [](const std::string& name) { return "?" + name; }) + '\n';
    }

    std::string row(std::span<const Term> terms) override {
        std::string text;
        for (std::size_t i = 0; i < terms.size(); ++i) {
            if (i > 0) text += '\t';
            for (const char c : terms[i].value_or("")) {
                if (c == '\t')
                    text += "\\t";
                else
                    text += c;
            }
        }
        return text + '\n';
    }

    std::string end() override { return {}; }
};

class NTriplesWriter final : public ResultWriter {
  public:
    std::string begin(std::span<const std::string> /*variables*/) override { return {}; }
    std::string row(std::span<const Term> terms) override {
        std::string text;
        for (const Term& term : terms) text.append(term.value_or("")).append(" ");
        return text + ".\n";
    }
    std::string end() override { return {}; }
};

}  // namespace

std::unique_ptr<ResultWriter> make_result_writer(wire::SparqlSyntax format) {
    switch (format) {
        case wire::SparqlSyntax::kJson:
            return std::make_unique<JsonWriter>();
        case wire::SparqlSyntax::kXml:
            return std::make_unique<XmlWriter>();
        case wire::SparqlSyntax::kCsv:
            return std::make_unique<CsvWriter>();
        case wire::SparqlSyntax::kTsv:
            return std::make_unique<TsvWriter>();
        default:
            return std::make_unique<NTriplesWriter>();
    }
}

std::string ask_result_text(wire::SparqlSyntax format, bool answer) {
    const std::string text = answer ? "true" : "false";
    if (format == wire::SparqlSyntax::kJson) return R"({"head":{},"boolean":)" + text + "}\n";
    if (format != wire::SparqlSyntax::kXml) return text + "\n";
    return std::string(kXmlHead) + "</head>\n<boolean>" + text + "</boolean>\n</sparql>\n";
}

}  // namespace dlog::graphs
