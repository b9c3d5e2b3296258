/// Evaluates an XPath 1.0 expression against an XML document.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <pugixml.hpp>

#include "builtins/engine/xpath_evaluator.h"
#include "builtins/engine/xpath_tree.h"

namespace dlog::duck {

/// Not thread-safe. The DTD is ignored, so nothing is fetched and custom entities are not expanded.
/// Namespaces are not resolved: a prefix is treated as part of the name.
class XmlPathFinder {
  public:
    /// A parsed document takes about ten times its size in memory.
    static constexpr std::size_t kDocumentBytesMax = std::size_t{16} << 20;

    /// Evaluation throws DuckDB's InterruptException if the statement is cancelled.
    explicit XmlPathFinder(duckdb::ClientContext& context) : evaluator_(context) {}

    /// Throws if the path is not valid XPath.
    static xpath::Expression parse(std::string_view path);

    void set_path(std::string_view path) { path_ = parse(path); }
    /// Returns the number of results, which is 1 for an expression that is not a node-set. Throws
    /// if the document is not valid XML.
    std::size_t find(std::string_view xml);
    /// Returns a result, in document order: an element as XML, any other node as its text.
    [[nodiscard]] std::string text(std::size_t index);

  private:
    pugi::xml_document document_;
    xpath::Evaluator evaluator_;
    xpath::Expression path_;
    xpath::Value found_;
};

}  // namespace dlog::duck
