#include "duck/xml_path.h"

#include <utility>

#include "duck/errors.h"
#include "duck/xpath_parser.h"

namespace dlog::duck {
namespace {

/// As documents are written, blanks between elements included.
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

std::string node_text(const pugi::xpath_node& found) {
    if (found.attribute()) return found.attribute().value();
    const pugi::xml_node node = found.node();
    if (node.type() != pugi::node_element && node.type() != pugi::node_document)
        return node.value();
    std::string text;
    TextWriter writer(text);
    node.print(writer, "", pugi::format_raw | pugi::format_no_declaration, pugi::encoding_utf8);
    return text;
}

}  // namespace

xpath::Expression XmlPathFinder::parse(std::string_view path) {
    auto expression = xpath::parse(path);
    if (!expression)
        raise_unreadable(
            {.sqlstate = "42601", .message = "invalid XPath: " + expression.error().message}, path,
            expression.error().at);
    return *std::move(expression);
}

std::size_t XmlPathFinder::find(std::string_view xml) {
    if (xml.size() > kDocumentBytesMost)
        raise({.sqlstate = "54000",
               .message = "the document has more than " + std::to_string(kDocumentBytesMost) +
                          " bytes, the most that xpath() reads"});
    const auto read = document_.load_buffer(xml.data(), xml.size(), kParsing, pugi::encoding_utf8);
    if (!read)
        raise_unreadable({.sqlstate = "2200M",
                          .message = std::string("the document is no XML: ") + read.description(),
                          .hint = "TRY(xpath(...)) is NULL for such documents."},
                         xml, static_cast<std::size_t>(read.offset));
    evaluator_.begin(xml);
    found_ = evaluator_.evaluate(path_, {.node = xpath::Node(document_)});
    const auto* const nodes = std::get_if<xpath::Nodes>(&found_);
    return nodes == nullptr ? 1 : nodes->size();
}

std::string XmlPathFinder::text(std::size_t index) {
    const auto* const nodes = std::get_if<xpath::Nodes>(&found_);
    return nodes == nullptr ? evaluator_.text_of(found_) : node_text(nodes->at(index));
}

}  // namespace dlog::duck
