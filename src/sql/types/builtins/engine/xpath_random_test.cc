// Compares xpath() with pugixml's own evaluator, which DLog avoids because it cannot be cancelled.
#include <doctest/doctest.h>

#include <random>
#include <string>

#include <pugixml.hpp>

#include "base/testing_environment.h"
#include "instance/testing_session.h"

namespace dlog::contract {
namespace {

/// Generates random documents, and random expressions that select parts of them.
class Maker {
  public:
    explicit Maker(std::uint64_t seed) : random_(seed) {}

    std::string document() { return "<a id=\"7\">" + content(4) + "</a>"; }

    std::string path(int depth) {
        std::string text = one_of({"/", "//", "", "", "", "//"});
        const int steps = 1 + below(3);
        for (int i = 0; i < steps; ++i) {
            if (i > 0) text += one_of({"/", "/", "//"});
            text += step(depth);
        }
        return text;
    }
    std::string expression(int depth) {
        switch (below(depth > 0 ? 4 : 1)) {
            case 0:
                return path(depth);
            case 1:
                return path(depth - 1) + " | " + path(depth - 1);
            case 2:
                return "(" + path(depth - 1) + ")[" + condition(depth - 1) + "]";
            default:
                return value(depth - 1);
        }
    }

  private:
    int below(int most) { return std::uniform_int_distribution<>(0, most - 1)(random_); }
    std::string one_of(std::initializer_list<const char*> choices) {
        return choices.begin()[below(static_cast<int>(choices.size()))];
    }
    std::string name() { return one_of({"a", "b", "c", "xml:b"}); }

    std::string content(int depth) {
        std::string text;
        for (int i = below(4); i > 0; --i) {
            switch (below(depth > 0 ? 6 : 3)) {
                case 0:
                    text += one_of({"1", "2.5", " x ", "tea &amp; pot"});
                    break;
                case 1:
                    text += one_of({"<!--1-->", "<?go 2?>", "<![CDATA[1]]>", "<!---->"});
                    break;
                case 2:
                    text += "<c/>";
                    break;
                default: {
                    const std::string element = name();
                    text += "<" + element + one_of({"", " id=\"1\"", " id=\"2\" k=\"x\""}) + ">" +
                            content(depth - 1) + "</" + element + ">";
                }
            }
        }
        return text;
    }

    std::string step(int depth) {
        std::string text =
            one_of({"", "", "", "", "@", "descendant::", "descendant-or-self::", "ancestor::",
                    "ancestor-or-self::", "following::", "preceding::", "following-sibling::",
                    "preceding-sibling::", "parent::", "self::"});
        text += one_of({"a", "b", "c", "*", "*", "node()", "text()", "comment()", "xml:b", "xml:*",
                        "processing-instruction()", "id"});
        if (text == "node()" && below(3) == 0) return one_of({".", ".."});
        if (depth > 0 && below(3) == 0) text += "[" + condition(depth - 1) + "]";
        if (depth > 0 && below(6) == 0) text += "[" + condition(depth - 1) + "]";
        return text;
    }

    std::string condition(int depth) {
        const std::string simple =
            one_of({"1", "2", "last()", "position() > 1", "@id", "@id = 1", ". = 1", "not(@id)",
                    "position() mod 2 = 1", "name() = 'b'"});
        if (depth <= 0 || below(2) == 0) return simple;
        switch (below(4)) {
            case 0:
                return path(depth - 1);
            case 1:
                return simple + one_of({" or ", " and "}) + path(depth - 1);
            case 2:
                return path(depth - 1) + one_of({" = ", " != ", " < ", " >= "}) + value(depth - 1);
            default:
                return value(depth - 1) + one_of({" = ", " > ", " <= "}) + value(depth - 1);
        }
    }

    std::string value(int depth) {
        const std::string from = path(depth - 1);
        return one_of({"count(", "sum(", "string(", "number(", "string-length(", "local-name(",
                       "normalize-space(", "-count(", "boolean(", "name("}) +
               from + ")" + one_of({"", "", " + 1", " * 2", " div 4", " - 0.5", " = 2"});
    }

    std::mt19937_64 random_;
};

struct TextWriter : pugi::xml_writer {
    void write(const void* data, std::size_t size) override {
        text.append(static_cast<const char*>(data), size);
    }
    std::string text;
};

std::string expected(const std::string& document, const std::string& path) {
    pugi::xml_document parsed;
    REQUIRE(parsed.load_buffer(
        document.data(), document.size(),
        pugi::parse_default | pugi::parse_ws_pcdata | pugi::parse_comments | pugi::parse_pi));
    const pugi::xpath_query query(path.c_str());
    if (query.return_type() != pugi::xpath_type_node_set)
        return query.evaluate_string(parsed) + "~";
    pugi::xpath_node_set nodes = query.evaluate_node_set(parsed);
    nodes.sort();
    std::string all;
    for (const pugi::xpath_node& found : nodes) {
        TextWriter writer;
        const auto type = found.node().type();
        if (found.attribute())
            writer.text = found.attribute().value();
        else if (type != pugi::node_element && type != pugi::node_document)
            writer.text = found.node().value();
        else
            found.node().print(writer, "", pugi::format_raw | pugi::format_no_declaration);
        all += writer.text + "~";
    }
    return all;
}

TEST_CASE("random XPath expressions select what pugixml selects") {
    const std::uint64_t first = number_from_environment("DLOG_SEED", 1);
    TestingSession session(std::make_shared<TestingLog>());
    for (std::uint64_t seed = first; seed < first + 400; ++seed) {
        Maker maker(seed);
        const std::string document = maker.document();
        const std::string path = maker.expression(2);
        const auto found = session(
            "SELECT coalesce(list_aggregate(list_transform(xpath($1, $2), x -> x || '~'), "
            "'string_agg', ''), '')",
            {document, path});
        INFO("DLOG_SEED=", seed, " ", path, " of ", document);
        REQUIRE(found == expected(document, path) + "\n");
    }
}

}  // namespace
}  // namespace dlog::contract
