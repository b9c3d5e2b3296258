#include "builtins/engine/xml_path.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <new>
#include <optional>
#include <span>

#include <malloc.h>

#include <libxml/SAX2.h>
#include <libxml/parser.h>
#include <libxml/parserInternals.h>
#include <libxml/xmlsave.h>
#include <libxml/xpathInternals.h>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "pgtypes/numbers.h"

namespace dlog::duck {
namespace {

/// Enough to visit each node many times, yet only a fraction of a second: DuckDB's optimizer
/// evaluates calls with constant arguments several times.
constexpr std::size_t kXPathStepsLeast = 2'000'000;
constexpr std::size_t kXPathStepsPerByte = 10;
/// One step can copy a long string, such as a namespace's URI. Such copies count as further steps.
constexpr std::size_t kXPathCopyBytesLeast = 256;
constexpr std::size_t kXPathCopyBytesPerStep = 16;
constexpr std::size_t kXPathComparisonsPerStep = 64;
constexpr std::size_t kXPathBytesMax = 16 << 10;
/// The memory of one evaluation, without that of the document.
constexpr std::int64_t kXPathMemoryBytesMax = 256 << 20;
/// libxml2 does not handle the failure of every small allocation.
constexpr std::size_t kXPathFailingBytesLeast = 64 << 10;
/// Serializing an element compares its namespace's URI once for each descendant and attribute.
constexpr int kXmlNamespaceBytesMax = 2048;
/// Parsing and copying search all declarations in scope for each element and attribute.
constexpr int kXmlNamespacesMax = 256;

void count_xpath_copy(xmlXPathContext& evaluation, std::size_t bytes) {
    if (bytes >= kXPathCopyBytesLeast) evaluation.opCount += bytes / kXPathCopyBytesPerStep;
}

/// libxml2's concat() takes quadratic time in a single step, and each argument can be the whole
/// document. This one checks the step limit after each argument.
void concat_within_limit(xmlXPathParserContext* call, int arguments) {
    xmlXPathContext& evaluation = *call->context;
    do {
        xmlXPathConcatFunction(call, std::min(arguments, 2));
        if (call->error != XPATH_EXPRESSION_OK) return;
        count_xpath_copy(evaluation, static_cast<std::size_t>(xmlStrlen(call->value->stringval)));
        if (evaluation.opCount >= evaluation.opLimit)
            return xmlXPathErr(call, XPATH_OP_LIMIT_EXCEEDED);
    } while (--arguments >= 2);
}

/// libxml2's string searches compare each byte of the first argument with each of the second, in a
/// single step. This counts those comparisons before it calls `Search`.
template <xmlXPathFunction Search>
void search_within_limit(xmlXPathParserContext* call, int arguments) {
    if (arguments < 2 || call->valueNr < arguments) return Search(call, arguments);
    std::size_t comparisons = 1;
    for (auto*& argument : std::span(call->valueTab + call->valueNr - arguments, 2)) {
        argument = xmlXPathConvertString(argument);
        comparisons *= argument ? static_cast<std::size_t>(xmlStrlen(argument->stringval)) : 0;
    }
    call->value = call->valueTab[call->valueNr - 1];
    xmlXPathContext& evaluation = *call->context;
    evaluation.opCount += comparisons / kXPathComparisonsPerStep;
    if (evaluation.opCount >= evaluation.opLimit) return xmlXPathErr(call, XPATH_OP_LIMIT_EXCEEDED);
    Search(call, arguments);
}

void limit_string_functions(xmlXPathContext& evaluation) {
    const auto replace = [&](const char* text, xmlXPathFunction function) {
        const auto* const name = reinterpret_cast<const xmlChar*>(text);
        xmlXPathRegisterFunc(&evaluation, name, nullptr);
        if (xmlXPathRegisterFunc(&evaluation, name, function) != 0) throw std::bad_alloc();
    };
    replace("concat", concat_within_limit);
    replace("contains", search_within_limit<xmlXPathContainsFunction>);
    replace("substring-after", search_within_limit<xmlXPathSubstringAfterFunction>);
    replace("substring-before", search_within_limit<xmlXPathSubstringBeforeFunction>);
    replace("translate", search_within_limit<xmlXPathTranslateFunction>);
}

/// Collects libxml2's first error on this thread while it exists, and limits `evaluate`.
class XmlCall {
  public:
    struct Failure {
        std::string message;
        std::size_t at = 0;  ///< The byte offset in the path or the document.
    };

    XmlCall() {
        static std::once_flag once;
        std::call_once(once, [] {
            xmlMemSetup(release, allocate, reallocate, strdup);
            xmlInitParser();
        });
        xmlSetStructuredErrorFunc(this, note_error);
        // Some errors are also reported as plain text, by default on stderr.
        xmlSetGenericErrorFunc(nullptr, ignore);
        current = this;
    }
    XmlCall(const XmlCall&) = delete;
    XmlCall& operator=(const XmlCall&) = delete;
    ~XmlCall() {
        xmlSetStructuredErrorFunc(nullptr, nullptr);
        current = nullptr;
    }

    xmlXPathObject* evaluate(xmlXPathCompExpr& path, xmlXPathContext& evaluation,
                             const duckdb::ClientContext& statement) {
        evaluation_ = &evaluation;
        statement_ = &statement;
        xmlXPathObject* const found = xmlXPathCompiledEval(&path, &evaluation);
        evaluation_ = nullptr;
        return found;
    }

    std::optional<Failure> failure;
    bool lacks_memory = false;

  private:
    /// libxml2 has no callback for progress, but nearly every step allocates. To stop it, this
    /// lowers the step limit, and fails the large allocations that remain in the current step.
    static void* reallocate(void* block, std::size_t bytes) {
        if (current == nullptr || current->evaluation_ == nullptr)
            return std::realloc(block, bytes);
        const std::size_t old_bytes = malloc_usable_size(block);
        const std::size_t growth = bytes - std::min(bytes, old_bytes);
        count_xpath_copy(*current->evaluation_, growth);
        current->lacks_memory |=
            current->used_bytes_ + static_cast<std::int64_t>(growth) > kXPathMemoryBytesMax;
        if (current->lacks_memory || current->statement_->IsInterrupted()) {
            current->evaluation_->opLimit = 1;
            if (growth >= kXPathFailingBytesLeast) return nullptr;
        }
        void* const moved = std::realloc(block, bytes);
        if (moved != nullptr)
            current->used_bytes_ +=
                static_cast<std::int64_t>(malloc_usable_size(moved) - old_bytes);
        return moved;
    }
    static void* allocate(std::size_t bytes) { return reallocate(nullptr, bytes); }
    static void release(void* block) {
        if (current != nullptr && current->evaluation_ != nullptr)
            current->used_bytes_ -= static_cast<std::int64_t>(malloc_usable_size(block));
        std::free(block);
    }
    static void note_error(void* call, xmlError* error) {
        auto& first = static_cast<XmlCall*>(call)->failure;
        if (first || error->level < XML_ERR_ERROR) return;
        const std::string_view message = error->message != nullptr ? error->message : "";
        const long at = error->domain == XML_FROM_PARSER
                            ? xmlByteConsumed(static_cast<xmlParserCtxt*>(error->ctxt))
                            : error->int1;
        first = Failure{std::string(message.substr(0, message.find('\n'))),
                        static_cast<std::size_t>(std::max(at, 0L))};
    }
    static void ignore(void* /*context*/, const char* /*format*/, ...) {}

    static inline thread_local XmlCall* current = nullptr;
    xmlXPathContext* evaluation_ = nullptr;
    const duckdb::ClientContext* statement_ = nullptr;
    std::int64_t used_bytes_ = 0;
};

template <class T>
XmlOwner<T> own_xml(T* object, void (*free)(T*)) {
    if (object == nullptr) throw std::bad_alloc();
    return {object, free};
}

std::string take_xml_string(xmlChar* text) {
    return reinterpret_cast<const char*>(
        own_xml<xmlChar>(text, [](xmlChar* owned) { xmlFree(owned); }).get());
}

/// Stops the parser. `problem` completes the sentence "xpath() does not support".
void reject_xml(void* context, const char* problem) {
    auto* const parser = static_cast<xmlParserCtxt*>(context);
    *static_cast<const char**>(parser->_private) = problem;
    xmlStopParser(parser);
}

/// Rejects the parts of XML with which a small document can take much memory or time.
void restrict_xml(xmlSAXHandler& handler) {
    handler.entityDecl = [](void* context, const xmlChar*, int, const xmlChar*, const xmlChar*,
                            xmlChar*) { reject_xml(context, "documents that declare entities"); };
    // Every element would receive a copy of a default for `xmlns`.
    handler.attributeDecl = [](void* context, const xmlChar* element, const xmlChar* name, int type,
                               int presence, const xmlChar* default_value, xmlEnumeration* values) {
        xmlSAX2AttributeDecl(context, element, name, type, presence, default_value, values);
        if (default_value != nullptr) reject_xml(context, "attribute defaults");
    };
    handler.startElementNs = [](void* context, const xmlChar* name, const xmlChar* prefix,
                                const xmlChar* uri, int count, const xmlChar** namespaces,
                                auto... attributes) {
        xmlSAX2StartElementNs(context, name, prefix, uri, count, namespaces, attributes...);
        // The parser's stack and `namespaces` have a prefix and a URI for each declaration.
        if (static_cast<xmlParserCtxt*>(context)->nsNr > 2 * kXmlNamespacesMax)
            return reject_xml(context, "more than 256 namespace declarations in scope");
        for (int i = 0; i < count; ++i) {
            if (xmlStrlen(namespaces[2 * i + 1]) > kXmlNamespaceBytesMax)
                return reject_xml(context, "a namespace URI of more than 2 KiB");
        }
    };
}

XmlOwner<xmlDoc> parse_xml_document(std::string_view xml) {
    if (xml.size() > XmlPathFinder::kDocumentBytesMax)
        raise(sqlstate::kProgramLimitExceeded,
              "the document has more than " + std::to_string(XmlPathFinder::kDocumentBytesMax) +
                  " bytes, the limit for xpath()");
    xml = without_byte_order_mark(xml);  // libxml2 skips it only if it detects the encoding.
    XmlCall call;
    const auto parser = own_xml(xmlNewParserCtxt(), xmlFreeParserCtxt);
    const char* unsupported = nullptr;
    parser->_private = static_cast<void*>(&unsupported);
    restrict_xml(*parser->sax);
    // Given the whole text at once, the parser can fail after its first 10 MB.
    struct Input {
        std::string_view rest;
        const XmlCall& call;
    } unread{xml, call};
    const auto read = [](void* context, char* to, int bytes) {
        auto& [rest, reading] = *static_cast<Input*>(context);
        // After an error the parser would continue, but without the callbacks of `restrict_xml`.
        if (reading.failure) return 0;
        const std::size_t count = rest.copy(to, static_cast<std::size_t>(bytes));
        rest.remove_prefix(count);
        return static_cast<int>(count);
    };
    XmlOwner<xmlDoc> document(
        xmlCtxtReadIO(parser.get(), read, nullptr, &unread, nullptr, "UTF-8",
                      XML_PARSE_NONET | XML_PARSE_IGNORE_ENC | XML_PARSE_COMPACT),
        xmlFreeDoc);
    if (unsupported != nullptr) reject(std::string("xpath() does not support ") + unsupported);
    // libxml2 takes a zero byte after the root element for the document's end.
    if (document && !call.failure && !xml.contains('\0')) return document;
    if (!document && !call.failure) throw std::bad_alloc();
    const auto failure = call.failure.value_or(XmlCall::Failure{"a zero byte", xml.find('\0')});
    raise_parse_error({.sqlstate = sqlstate::kInvalidXmlDocument,
                       .message = "the document is not valid XML: " + failure.message,
                       .hint = "Use TRY(xpath(...)) to get NULL for such documents."},
                      xml, failure.at);
}

std::string serialize_xml(xmlNode& node) {
    const auto buffer = own_xml(xmlBufferCreate(), xmlBufferFree);
    xmlBufferSetAllocationScheme(buffer.get(), XML_BUFFER_ALLOC_DOUBLEIT);
    // xmlNodeDump would add attributes to a document that has XHTML's DOCTYPE.
    xmlSaveCtxt* const writer = xmlSaveToBuffer(buffer.get(), "UTF-8", XML_SAVE_NO_XHTML);
    if (writer == nullptr) throw std::bad_alloc();
    xmlSaveTree(writer, &node);
    if (xmlSaveClose(writer) < 0) throw std::bad_alloc();
    return reinterpret_cast<const char*>(xmlBufferContent(buffer.get()));
}

XmlOwner<xmlXPathCompExpr> compile_xpath(const std::string& path) {
    XmlCall call;
    const auto compilation = own_xml(xmlXPathNewContext(nullptr), xmlXPathFreeContext);
    compilation->flags = XML_XPATH_CHECKNS | XML_XPATH_NOVAR;
    XmlOwner<xmlXPathCompExpr> compiled(
        xmlXPathCtxtCompile(compilation.get(), reinterpret_cast<const xmlChar*>(path.c_str())),
        xmlXPathFreeCompExpr);
    if (compiled && !call.failure && !path.contains('\0')) return compiled;
    const auto failure = call.failure.value_or(XmlCall::Failure{.message = "Invalid expression"});
    raise_parse_error(
        {.sqlstate = sqlstate::kSyntaxError, .message = "invalid XPath: " + failure.message}, path,
        failure.at);
}

}  // namespace

XmlOwner<xmlXPathCompExpr> XmlPathFinder::parse(std::string_view path) {
    if (path.size() > kXPathBytesMax)
        raise(sqlstate::kProgramLimitExceeded,
              "the XPath expression has more than " + std::to_string(kXPathBytesMax) + " bytes");
    compile_xpath(std::string(path));
    // A path without parentheses may go to libxml2's pattern matcher, which counts too few steps.
    return compile_xpath('(' + std::string(path) + ')');
}

std::size_t XmlPathFinder::find(std::string_view xml) {
    found_.reset();
    document_.reset();
    document_ = parse_xml_document(xml);
    document_->standalone = -1;  // PostgreSQL omits this part of the XML declaration.
    xmlXPathOrderDocElems(document_.get());

    XmlCall call;
    const auto evaluation = own_xml(xmlXPathNewContext(document_.get()), xmlXPathFreeContext);
    evaluation->node = reinterpret_cast<xmlNode*>(document_.get());
    evaluation->contextSize = evaluation->proximityPosition = 1;
    limit_string_functions(*evaluation);
    const std::size_t steps_max = kXPathStepsLeast + kXPathStepsPerByte * xml.size();
    evaluation->opLimit = steps_max;
    found_.reset(call.evaluate(*path_, *evaluation, context_));
    if (context_.IsInterrupted()) throw duckdb::InterruptException();
    if (call.lacks_memory)
        raise(sqlstate::kProgramLimitExceeded, "the XPath expression needs more than " +
                                                   std::to_string(kXPathMemoryBytesMax >> 20) +
                                                   " MiB of memory for one document");
    if (evaluation->opCount >= steps_max)
        raise(sqlstate::kProgramLimitExceeded, "the XPath expression needs more than " +
                                                   std::to_string(steps_max) +
                                                   " steps for one document");
    if (!found_ || call.failure)
        raise(sqlstate::kSyntaxError,
              "invalid XPath: " + (call.failure ? call.failure->message : "Invalid expression"));
    if (found_->type != XPATH_NODESET) return 1;
    return static_cast<std::size_t>(xmlXPathNodeSetGetLength(found_->nodesetval));
}

std::string XmlPathFinder::text(std::size_t index) const {
    if (context_.IsInterrupted()) throw duckdb::InterruptException();
    if (found_->type == XPATH_NUMBER) {
        // PostgreSQL prints a float8. libxml2 would round it to 15 digits.
        char digits[pgtypes::kFloatBytesMax];
        return {digits, pgtypes::print_float(digits, found_->floatval)};
    }
    if (found_->type != XPATH_NODESET) return take_xml_string(xmlXPathCastToString(found_.get()));
    xmlNode* const node = found_->nodesetval->nodeTab[index];
    switch (node->type) {
        case XML_DOCUMENT_NODE:
            return serialize_xml(*node);
        case XML_ELEMENT_NODE:
        case XML_COMMENT_NODE:
        case XML_PI_NODE:
            // A copy has the ancestors' namespace declarations that it needs when it stands alone.
            return serialize_xml(*own_xml(xmlDocCopyNode(node, node->doc, 1), xmlFreeNode));
        default:
            return take_xml_string(xmlXPathCastNodeToString(node));
    }
}

}  // namespace dlog::duck
