#include "builtins/engine/xml_path.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <new>
#include <optional>

#include <libxml/SAX2.h>
#include <libxml/parser.h>
#include <libxml/parserInternals.h>
#include <libxml/xpathInternals.h>

#include "base/sqlstate.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

/// Enough to visit each node many times, yet only a fraction of a second: DuckDB's optimizer
/// evaluates calls with constant arguments several times.
constexpr std::size_t kXPathStepsLeast = 2'000'000;
constexpr std::size_t kXPathStepsPerByte = 10;
/// One step can copy a long string, such as a namespace's URI. Such copies count as further steps.
constexpr std::size_t kXPathCopyBytesLeast = 256;
constexpr std::size_t kXPathCopyBytesPerStep = 16;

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

/// Collects libxml2's first error on this thread while it exists, and lets a cancel end `evaluate`.
class XmlCall {
  public:
    struct Failure {
        std::string message;
        std::size_t at = 0;  ///< The byte offset in the path or the document.
    };

    XmlCall() {
        static std::once_flag once;
        std::call_once(once, [] {
            xmlMemSetup(std::free, allocate, std::realloc, strdup);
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

  private:
    /// libxml2 has no callback for progress, but nearly every step allocates. A cancel lowers the
    /// step limit, because libxml2 handles that more reliably than a failed allocation.
    static void* allocate(std::size_t bytes) {
        if (current != nullptr && current->evaluation_ != nullptr) {
            count_xpath_copy(*current->evaluation_, bytes);
            if (current->statement_->IsInterrupted()) current->evaluation_->opLimit = 1;
        }
        return std::malloc(bytes);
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

XmlOwner<xmlDoc> parse_xml_document(std::string_view xml) {
    if (xml.size() > XmlPathFinder::kDocumentBytesMax)
        raise(sqlstate::kProgramLimitExceeded,
              "the document has more than " + std::to_string(XmlPathFinder::kDocumentBytesMax) +
                  " bytes, the limit for xpath()");
    XmlCall call;
    const auto parser = own_xml(xmlNewParserCtxt(), xmlFreeParserCtxt);
    // References to a large entity would multiply a document's size.
    parser->sax->entityDecl = [](void* context, const xmlChar*, int, const xmlChar*, const xmlChar*,
                                 xmlChar*) { xmlStopParser(static_cast<xmlParserCtxt*>(context)); };
    // So would a default for `xmlns`, which every element receives a copy of.
    parser->sax->attributeDecl = [](void* context, const xmlChar* element, const xmlChar* name,
                                    int type, int presence, const xmlChar* default_value,
                                    xmlEnumeration* values) {
        xmlSAX2AttributeDecl(context, element, name, type, presence, default_value, values);
        if (default_value != nullptr) xmlStopParser(static_cast<xmlParserCtxt*>(context));
    };
    XmlOwner<xmlDoc> document(
        xmlCtxtReadMemory(parser.get(), xml.data(), static_cast<int>(xml.size()), nullptr, "UTF-8",
                          XML_PARSE_NONET | XML_PARSE_IGNORE_ENC | XML_PARSE_COMPACT),
        xmlFreeDoc);
    if (document && !call.failure && parser->errNo != XML_ERR_USER_STOP) return document;
    if (!call.failure)
        reject("xpath() does not support documents that declare entities or attribute defaults");
    raise_parse_error({.sqlstate = sqlstate::kInvalidXmlDocument,
                       .message = "the document is not valid XML: " + call.failure->message,
                       .hint = "Use TRY(xpath(...)) to get NULL for such documents."},
                      xml, call.failure->at);
}

/// A copy has the ancestors' namespace declarations that the element needs when it stands alone.
std::string serialize_xml(xmlNode& element) {
    const auto copy = own_xml(xmlDocCopyNode(&element, element.doc, 1), xmlFreeNode);
    const auto buffer = own_xml(xmlBufferCreate(), xmlBufferFree);
    if (xmlNodeDump(buffer.get(), element.doc, copy.get(), 0, 0) < 0) throw std::bad_alloc();
    return reinterpret_cast<const char*>(xmlBufferContent(buffer.get()));
}

}  // namespace

XmlOwner<xmlXPathCompExpr> XmlPathFinder::parse(std::string_view path) {
    XmlCall call;
    const auto compilation = own_xml(xmlXPathNewContext(nullptr), xmlXPathFreeContext);
    compilation->flags = XML_XPATH_CHECKNS | XML_XPATH_NOVAR;
    const std::string terminated(path);
    XmlOwner<xmlXPathCompExpr> compiled(
        xmlXPathCtxtCompile(compilation.get(),
                            reinterpret_cast<const xmlChar*>(terminated.c_str())),
        xmlXPathFreeCompExpr);
    if (compiled && !call.failure && !path.contains('\0')) return compiled;
    const auto failure = call.failure.value_or(XmlCall::Failure{.message = "Invalid expression"});
    raise_parse_error(
        {.sqlstate = sqlstate::kSyntaxError, .message = "invalid XPath: " + failure.message}, path,
        failure.at);
}

std::size_t XmlPathFinder::find(std::string_view xml) {
    found_.reset();
    document_.reset();
    document_ = parse_xml_document(xml);
    xmlXPathOrderDocElems(document_.get());

    XmlCall call;
    const auto evaluation = own_xml(xmlXPathNewContext(document_.get()), xmlXPathFreeContext);
    evaluation->node = reinterpret_cast<xmlNode*>(document_.get());
    evaluation->contextSize = evaluation->proximityPosition = 1;
    const auto* const concat = reinterpret_cast<const xmlChar*>("concat");
    xmlXPathRegisterFunc(evaluation.get(), concat, nullptr);
    if (xmlXPathRegisterFunc(evaluation.get(), concat, concat_within_limit) != 0)
        throw std::bad_alloc();
    const std::size_t steps_max = kXPathStepsLeast + kXPathStepsPerByte * xml.size();
    evaluation->opLimit = steps_max;
    found_.reset(call.evaluate(*path_, *evaluation, context_));
    if (context_.IsInterrupted()) throw duckdb::InterruptException();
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
    // libxml2 would write an integer of more than 32 bits with an exponent, and round it.
    const double value = found_->floatval;
    if (found_->type == XPATH_NUMBER && std::abs(value) <= 0x1p53 && std::trunc(value) == value)
        return std::to_string(static_cast<std::int64_t>(value));
    if (found_->type != XPATH_NODESET) return take_xml_string(xmlXPathCastToString(found_.get()));
    xmlNode* node = found_->nodesetval->nodeTab[index];
    if (node->type == XML_DOCUMENT_NODE) node = xmlDocGetRootElement(document_.get());
    return node->type == XML_ELEMENT_NODE ? serialize_xml(*node)
                                          : take_xml_string(xmlXPathCastNodeToString(node));
}

}  // namespace dlog::duck
