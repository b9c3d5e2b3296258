#include "builtins/engine/xml_path.h"

#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include "base/sqlstate.h"
#include "builtins/engine/xpath_parser.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

/// Preserves the document as written, including whitespace between elements.
constexpr unsigned kParsing =
    pugi::parse_default | pugi::parse_ws_pcdata | pugi::parse_comments | pugi::parse_pi;

class TextWriter : public pugi::xml_writer {
  public:
    explicit TextWriter(std::string& text) : text_(text) {}
    void write(const void* data, std::size_t size) override {
        text_.append(static_cast<const char*>(data), size);
    }

  private:
    std::string& text_;
};

/// The names of the declarations that an element and its descendants use: `xmlns`, `xmlns:n`.
std::set<std::string> used_declarations(const pugi::xml_node& element) {
    std::set<std::string> used;
    const auto add = [&](std::string_view name) {
        const std::size_t colon = name.find(':');
        used.insert(colon == std::string_view::npos
                        ? "xmlns"
                        : "xmlns:" + std::string(name.substr(0, colon)));
    };
    const auto visit = [&](const pugi::xml_node& node) {
        if (node.type() == pugi::node_element) add(node.name());
        for (const pugi::xml_attribute& attribute : node.attributes())
            if (std::string_view(attribute.name()).contains(':')) add(attribute.name());
        return false;
    };
    visit(element);
    element.find_node(visit);
    return used;
}

/// Returns the ancestors' namespace declarations that an element needs when serialized alone.
std::vector<pugi::xml_attribute> inherited_declarations(const pugi::xml_node& element,
                                                        xpath::Steps& steps) {
    if (!steps.may_have_namespaces()) return {};
    std::set<std::string> missing = used_declarations(element);
    std::vector<pugi::xml_attribute> inherited;
    for (pugi::xml_node at = element; at && !missing.empty(); at = at.parent()) {
        steps.count();
        for (const pugi::xml_attribute& attribute : at.attributes()) {
            steps.count();
            if (missing.erase(attribute.name()) > 0 && at != element && *attribute.value() != '\0')
                inherited.push_back(attribute);
        }
    }
    return inherited;
}

std::string node_text(const pugi::xpath_node& found, xpath::Steps& steps) {
    if (found.attribute()) return found.attribute().value();
    pugi::xml_node node = found.node();
    if (node.type() != pugi::node_element && node.type() != pugi::node_document)
        return node.value();
    pugi::xml_document copy;
    if (const auto inherited = inherited_declarations(node, steps); !inherited.empty()) {
        node = copy.append_copy(node);
        for (const pugi::xml_attribute& declaration : std::views::reverse(inherited))
            node.prepend_copy(declaration);
    }
    std::string text;
    TextWriter writer(text);
    node.print(writer, "", pugi::format_raw | pugi::format_no_declaration, pugi::encoding_utf8);
    return text;
}

}  // namespace

xpath::Expression XmlPathFinder::parse(std::string_view path) {
    auto expression = xpath::parse(path);
    if (!expression)
        raise_parse_error({.sqlstate = sqlstate::kSyntaxError,
                           .message = "invalid XPath: " + expression.error().message},
                          path, expression.error().at);
    return *std::move(expression);
}

std::size_t XmlPathFinder::find(std::string_view xml) {
    if (xml.size() > kDocumentBytesMax)
        raise(sqlstate::kProgramLimitExceeded, "the document has more than " +
                                                   std::to_string(kDocumentBytesMax) +
                                                   " bytes, the limit for xpath()");
    const auto read = document_.load_buffer(xml.data(), xml.size(), kParsing, pugi::encoding_utf8);
    if (!read)
        raise_parse_error(
            {.sqlstate = sqlstate::kInvalidXmlDocument,
             .message = std::string("the document is not valid XML: ") + read.description(),
             .hint = "Use TRY(xpath(...)) to get NULL for such documents."},
            xml, static_cast<std::size_t>(read.offset));
    evaluator_.begin(xml);
    found_ = evaluator_.evaluate(path_, {.node = xpath::Node(document_)});
    const auto* const nodes = std::get_if<xpath::Nodes>(&found_);
    return nodes == nullptr ? 1 : nodes->size();
}

std::string XmlPathFinder::text(std::size_t index) {
    const auto* const nodes = std::get_if<xpath::Nodes>(&found_);
    return nodes == nullptr ? evaluator_.text_of(found_)
                            : node_text(nodes->at(index), evaluator_.steps());
}

}  // namespace dlog::duck
