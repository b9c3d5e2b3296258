/// Finds in an XML document what an XPath 1.0 expression selects.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <pugixml.hpp>

#include "functions/xpath_evaluator.h"
#include "functions/xpath_tree.h"

namespace dlog::duck {

/// For one thread. Documents are read without their DTD, so nothing is fetched and no entity of
/// their own is replaced. Namespaces are not resolved: a prefix is part of its name.
class XmlPathFinder {
  public:
    /// In bytes: a document takes some ten times as much memory while it is read.
    static constexpr std::size_t kDocumentBytesMost = std::size_t{16} << 20;

    /// Throws DuckDB's interruption if the statement is to end.
    explicit XmlPathFinder(duckdb::ClientContext& context) : evaluator_(context) {}

    /// Raises an error if it is no XPath.
    static xpath::Expression parse(std::string_view path);

    void set_path(std::string_view path) { path_ = parse(path); }
    /// Returns how many texts there are: of an expression that selects no nodes, its one value.
    /// Raises an error if the document is no XML.
    std::size_t find(std::string_view xml);
    /// An element as XML, another node as its text, in the document's order.
    [[nodiscard]] std::string text(std::size_t index);

  private:
    pugi::xml_document document_;
    xpath::Evaluator evaluator_;
    xpath::Expression path_;
    xpath::Value found_;
};

}  // namespace dlog::duck
