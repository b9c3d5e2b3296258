#include <doctest/doctest.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>

#include <pugixml.hpp>

#include "graphs/engine/testing_rdf.h"
#include "graphs/sparql/term.h"
#include "graphs/sparql/value.h"

namespace dlog::duck::testing {
namespace {

const std::string kRdf(sparql::kRdf);
const std::string kResultSet = "http://www.w3.org/2001/sw/DataAccess/tests/result-set#";

/// The part of RDF/XML that the suites use (https://www.w3.org/TR/rdf-syntax-grammar/).
class RdfXml {
  public:
    RdfXml(const std::string& text, std::string base, std::string prefix)
        : base_(std::move(base)), prefix_(std::move(prefix)) {
        REQUIRE(document_.load_string(text.c_str()));
        for (const pugi::xml_node node : document_.document_element().children()) read_node(node);
    }

    std::vector<Fact> facts;

  private:
    static std::string iri_of(pugi::xml_node node, const std::string& name) {
        const std::size_t colon = name.find(':');
        const std::string attribute =
            colon == std::string::npos ? "xmlns" : "xmlns:" + name.substr(0, colon);
        for (; node; node = node.parent()) {
            if (const auto found = node.attribute(attribute.c_str()))
                return found.value() + name.substr(colon + 1);
        }
        return name;
    }

    std::string read_node(const pugi::xml_node& node) {
        std::string subject = "_:" + prefix_ + std::to_string(++blanks_);
        if (const auto id = node.attribute("rdf:nodeID"))
            subject = "_:" + prefix_ + "n" + id.value();
        if (const auto about = node.attribute("rdf:about"))
            subject = sparql::iri_term(sparql::resolve_iri(base_, about.value()));
        const std::string type = iri_of(node, node.name());
        if (type != kRdf + "Description") add(subject, kRdf + "type", sparql::iri_term(type));
        read_properties(node, subject);
        return subject;
    }

    void read_properties(const pugi::xml_node& node, const std::string& subject) {
        for (const pugi::xml_node property : node.children()) {
            if (property.type() != pugi::node_element) continue;
            const std::string name = iri_of(property, property.name());
            std::string object;
            if (const auto resource = property.attribute("rdf:resource")) {
                object = sparql::iri_term(sparql::resolve_iri(base_, resource.value()));
            } else if (const auto id = property.attribute("rdf:nodeID")) {
                object = "_:" + prefix_ + "n" + id.value();
            } else if (property.attribute("rdf:parseType")) {
                object = "_:" + prefix_ + std::to_string(++blanks_);
                read_properties(property, object);
            } else if (const auto inner = property.find_child([](const pugi::xml_node& child) {
                           return child.type() == pugi::node_element;
                       })) {
                object = read_node(inner);
            } else if (const auto datatype = property.attribute("rdf:datatype")) {
                object = sparql::typed_term(property.text().get(), datatype.value());
            } else if (const auto language = property.attribute("xml:lang")) {
                object = sparql::language_term(property.text().get(), language.value());
            } else {
                object = sparql::text_term(property.text().get());
            }
            add(subject, name, object);
        }
    }

    void add(const std::string& subject, const std::string& property, const std::string& object) {
        facts.push_back({subject, sparql::iri_term(property), object, ""});
    }

    pugi::xml_document document_;
    std::string base_;
    std::string prefix_;
    int blanks_ = 0;
};

Expected read_xml_answer(const std::string& text) {
    pugi::xml_document document;
    REQUIRE(document.load_string(text.c_str(), pugi::parse_default | pugi::parse_ws_pcdata_single));
    Expected expected;
    const auto root = document.document_element();
    if (const auto truth = root.child("boolean")) {
        expected.truth = std::string_view(truth.text().get()) == "true";
        return expected;
    }
    for (const pugi::xml_node result : root.child("results").children("result")) {
        Solution& solution = expected.solutions.emplace_back();
        for (const pugi::xml_node binding : result.children("binding")) {
            std::string& term = solution[binding.attribute("name").value()];
            const auto literal = binding.child("literal");
            if (const auto iri = binding.child("uri")) term = sparql::iri_term(iri.text().get());
            if (const auto blank = binding.child("bnode"))
                term = std::string("_:") + blank.text().get();
            if (!literal) continue;
            const std::string value = literal.text().get();
            const auto language = literal.attribute("xml:lang");
            term = language ? sparql::language_term(value, language.value())
                            : sparql::typed_term(value, literal.attribute("datatype").value());
            if (!language && !literal.attribute("datatype")) term = sparql::text_term(value);
        }
    }
    return expected;
}

Expected read_json_answer(const std::string& text) {
    const auto document = nlohmann::json::parse(text);
    Expected expected;
    if (document.contains("boolean")) {
        expected.truth = document["boolean"].get<bool>();
        return expected;
    }
    for (const auto& binding : document["results"]["bindings"]) {
        Solution& solution = expected.solutions.emplace_back();
        for (const auto& [name, value] : binding.items()) {
            const std::string content = value["value"];
            const std::string type = value["type"];
            solution[name] =
                type == "uri"     ? sparql::iri_term(content)
                : type == "bnode" ? "_:" + content
                : value.contains("xml:lang")
                    ? sparql::language_term(content, value["xml:lang"].get<std::string>())
                : value.contains("datatype")
                    ? sparql::typed_term(content, value["datatype"].get<std::string>())
                    : sparql::text_term(content);
        }
    }
    return expected;
}

/// A term of Turtle, such as `4.5`, as N-Triples writes it.
std::string read_term(const std::string& text) {
    if (text.starts_with("_:")) return text;
    std::vector<Fact> facts;
    sparql::RdfReader reader("");
    REQUIRE(reader.read("<s> <p> " + text + " .", true, facts));
    return facts.at(0).object;
}

Expected read_tsv_answer(const std::string& text) {
    Expected expected;
    std::vector<std::string> names;
    for (std::size_t at = 0; at < text.size();) {
        const std::size_t end = std::min(text.find('\n', at), text.size());
        std::vector<std::string> fields{""};
        for (const char c : text.substr(at, end - at)) {
            if (c == '\t')
                fields.emplace_back();
            else if (c != '\r')
                fields.back() += c;
        }
        at = end + 1;
        if (names.empty()) {
            names = fields;
            continue;
        }
        Solution& solution = expected.solutions.emplace_back();
        for (std::size_t i = 0; i < names.size(); ++i)
            if (i < fields.size() && !fields[i].empty())
                solution[names[i].substr(1)] = read_term(fields[i]);
    }
    return expected;
}

/// Reads a result in the RDF vocabulary of the older suites.
Expected read_rdf_answer(std::vector<Fact> facts) {
    std::map<std::string, std::multimap<std::string, std::string>> nodes;
    Expected expected;
    bool is_set = false;
    for (const Fact& fact : facts) {
        nodes[fact.subject].emplace(fact.predicate, fact.object);
        is_set = is_set || fact.predicate.starts_with("<" + kResultSet) ||
                 fact.object.starts_with("<" + kResultSet);
    }
    if (!is_set) {
        expected.graph = std::move(facts);
        return expected;
    }
    const auto first = [&](const std::string& node, const char* name) {
        const auto found = nodes[node].find(sparql::iri_term(kResultSet + name));
        return found == nodes[node].end() ? std::string() : found->second;
    };
    std::multimap<std::int64_t, Solution> ordered;
    for (const Fact& fact : facts) {
        if (fact.predicate == sparql::iri_term(kResultSet + "boolean"))
            expected.truth = fact.object.starts_with("\"true\"");
        if (fact.predicate != sparql::iri_term(kResultSet + "solution")) continue;
        Solution solution;
        const auto [begin, end] =
            nodes[fact.object].equal_range(sparql::iri_term(kResultSet + "binding"));
        for (auto binding = begin; binding != end; ++binding) {
            const std::string name = first(binding->second, "variable");
            solution[name.substr(1, name.size() - 2)] = first(binding->second, "value");
        }
        const std::string index = first(fact.object, "index");
        expected.is_ordered = expected.is_ordered || !index.empty();
        ordered.emplace(index.empty() ? 0 : sparql::read_value(index).integer, solution);
    }
    for (const auto& [index, solution] : ordered) expected.solutions.push_back(solution);
    return expected;
}

/// Normalizes numbers to their value.
std::string plain_form(const std::string& term) {
    const sparql::Value value = sparql::read_value(term);
    if (!value.is_number() || value.kind == sparql::ValueKind::kInteger) return term;
    char digits[64];
    const auto end = std::to_chars(digits, digits + sizeof(digits), sparql::number_of(value),
                                   std::chars_format::general, 9)
                         .ptr;
    return std::string(digits, end) + sparql::datatype_of(value);
}

}  // namespace

std::string read_file(const std::string& path) {
    std::ifstream file(path);
    REQUIRE_MESSAGE(file.is_open(), path);
    return {std::istreambuf_iterator<char>(file), {}};
}

std::vector<Fact> read_rdf(const std::string& path, const std::string& base) {
    const std::string prefix = "f" + std::to_string(std::hash<std::string>()(path)) + "x";
    const std::string text = read_file(path);
    if (path.ends_with(".rdf")) return RdfXml(text, base, prefix).facts;
    std::vector<Fact> facts;
    const auto read = sparql::RdfReader(prefix, base).read(text, true, facts);
    REQUIRE_MESSAGE(read.has_value(),
                    path << ": " << read.error().message << " at " << read.error().at);
    return facts;
}

Expected read_answer(const std::string& path, const std::string& base) {
    if (path.ends_with(".srx")) return read_xml_answer(read_file(path));
    if (path.ends_with(".srj")) return read_json_answer(read_file(path));
    if (path.ends_with(".tsv")) return read_tsv_answer(read_file(path));
    return read_rdf_answer(read_rdf(path, base));
}

std::vector<Solution> rows_of(const std::vector<Fact>& facts) {
    std::set<Fact> distinct(facts.begin(), facts.end());
    std::vector<Solution> rows;
    for (const Fact& fact : distinct)
        rows.push_back(
            {{"s", fact.subject}, {"p", fact.predicate}, {"o", fact.object}, {"g", fact.graph}});
    return rows;
}

/// Colour refinement: each blank node is repeatedly coloured by the rows that contain it, so that
/// nodes of one colour are interchangeable.
std::multiset<std::string> canonical(const std::vector<Solution>& rows) {
    std::map<std::string, std::size_t> colours;
    const auto text_of = [&](const Solution& row, const std::string* self) {
        std::string text;
        for (const auto& [name, term] : row) {
            const bool is_blank = term.starts_with("_:");
            text += name + "=";
            text += !is_blank ? plain_form(term)
                              : "_:" + std::to_string(colours[term]) +
                                    (self != nullptr && *self == term ? "self" : "");
            text += ';';
        }
        return text;
    };
    for (int round = 0; round < 4; ++round) {
        std::map<std::string, std::multiset<std::string>> uses;
        for (const Solution& row : rows)
            for (const auto& [name, term] : row)
                if (term.starts_with("_:")) uses[term].insert(name + text_of(row, &term));
        std::map<std::string, std::size_t> next;
        for (const auto& [term, texts] : uses) {
            std::string all;
            for (const std::string& text : texts) all += text + "\n";
            next[term] = std::hash<std::string>()(all);
        }
        colours = std::move(next);
    }
    std::multiset<std::string> texts;
    for (const Solution& row : rows) texts.insert(text_of(row, nullptr));
    return texts;
}

}  // namespace dlog::duck::testing
