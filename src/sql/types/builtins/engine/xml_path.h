/// Evaluates an XPath 1.0 expression against an XML document with libxml2, as PostgreSQL does.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include <libxml/xpath.h>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Owns an object that libxml2 has allocated.
template <class T>
using XmlOwner = std::unique_ptr<T, void (*)(T*)>;

inline std::string_view without_byte_order_mark(std::string_view xml) {
    constexpr std::string_view kMark = "\xEF\xBB\xBF";
    return xml.starts_with(kMark) ? xml.substr(kMark.size()) : xml;
}

/// Not thread-safe. Nothing is fetched, and a DTD cannot declare entities or attribute defaults.
class XmlPathFinder {
  public:
    /// A parsed document takes up to 35 times its size in memory.
    static constexpr std::size_t kDocumentBytesMax = std::size_t{16} << 20;

    explicit XmlPathFinder(duckdb::ClientContext& context) : context_(context) {}

    /// Throws 42601 if the path is not valid XPath, or has a variable or a prefix other than `xml`,
    /// and 54000 if it exceeds 16 KiB.
    static XmlOwner<xmlXPathCompExpr> parse(std::string_view path);

    void set_path(std::string_view path) { path_ = parse(path); }
    /// Returns the number of results, which is 1 for an expression that is not a node-set. Throws
    /// 2200M for invalid XML, 54000 for too many steps or too much memory, and DuckDB's
    /// InterruptException after a cancel. libxml2 first finishes its current step, such as the
    /// merge of two node-sets.
    std::size_t find(std::string_view xml);
    /// Returns a result, in document order: the root, an element, a comment or a processing
    /// instruction as XML, any other node as its text, a number as a float8. Throws after a cancel.
    [[nodiscard]] std::string text(std::size_t index) const;

  private:
    duckdb::ClientContext& context_;
    XmlOwner<xmlXPathCompExpr> path_{nullptr, xmlXPathFreeCompExpr};
    XmlOwner<xmlDoc> document_{nullptr, xmlFreeDoc};
    /// Points into `document_`.
    XmlOwner<xmlXPathObject> found_{nullptr, xmlXPathFreeObject};
};

}  // namespace dlog::duck
