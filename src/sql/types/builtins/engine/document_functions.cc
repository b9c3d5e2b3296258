#include "builtins/engine/document_functions.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/json_path.h"
#include "builtins/engine/xml_path.h"
#include "builtins/jsonpath/parser.h"
#include "duck/errors.h"
#include "duck/types/json_document.h"
#include "duck/vectors.h"

namespace dlog::duck {
namespace {

using duckdb::FlatVector;
using duckdb::LogicalType;
using duckdb::Vector;

/// Per-thread state of jsonpath(), so that the path is parsed once for all rows. Nodes and strings
/// are valid until the next call of `find`.
class JsonPaths : public duckdb::FunctionLocalState {
  public:
    explicit JsonPaths(duckdb::ClientContext& context) : finder_(context) {}

    static jsonpath::Query parse(std::string_view path) {
        auto query = jsonpath::parse(path);
        if (!query)
            raise_parse_error({.sqlstate = sqlstate::kSyntaxError,
                               .message = "invalid JSONPath: " + query.error().message,
                               .detail = "The JSONPath syntax is defined in RFC 9535."},
                              path, query.error().at);
        return *std::move(query);
    }

    /// Returns the number of matches, up to `most`.
    std::size_t find(std::string_view json, std::string_view path, std::size_t most) {
        // Most statements use the same path for all rows.
        if (!path_ || path != path_text_) {
            path_ = parse(path);
            path_text_ = path;
        }
        found_.clear();
        document_.reset();
        duckdb_yyjson::yyjson_read_err error{};
        document_ = reader_.read(json, error, duckdb_yyjson::YYJSON_READ_NUMBER_AS_RAW);
        if (!document_)
            raise_parse_error(
                {.sqlstate = sqlstate::kInvalidTextRepresentation,
                 .message = "the document is not valid JSON: " + std::string(error.msg),
                 .hint = "Use TRY(jsonpath(...)) to get NULL for such documents."},
                json, error.pos);
        finder_.find(*path_, duckdb_yyjson::yyjson_doc_get_root(document_.get()), most, found_);
        return found_.size();
    }

    std::string_view text(std::size_t index) { return text_.emplace(found_[index]).view(); }

  private:
    JsonReader reader_;
    JsonDocument document_{nullptr, &duckdb_yyjson::yyjson_doc_free};
    JsonPathFinder finder_;
    std::optional<jsonpath::Query> path_;
    std::string path_text_;
    std::vector<JsonPathFinder::Node*> found_;
    std::optional<JsonText> text_;
};

/// Per-thread state of xpath(), with the same interface as `JsonPaths`.
class XmlPaths : public duckdb::FunctionLocalState {
  public:
    explicit XmlPaths(duckdb::ClientContext& context) : finder_(context) {}

    static void parse(std::string_view path) {
        if (!is_xml(path)) (void)XmlPathFinder::parse(path);
    }

    std::size_t find(std::string_view xml, std::string_view path, std::size_t /*most*/) {
        // PostgreSQL's xpath() takes the path first, so accept both argument orders.
        if (is_xml(path)) std::swap(xml, path);
        // If neither argument is XML, the order is unknown, and `find` rejects the document.
        if (is_xml(xml) && (!has_path_ || path != path_text_)) {
            has_path_ = false;
            finder_.set_path(path);
            path_text_ = path;
            has_path_ = true;
        }
        return finder_.find(xml);
    }

    std::string_view text(std::size_t index) { return text_ = finder_.text(index); }

  private:
    /// An XPath expression never starts with '<'.
    static bool is_xml(std::string_view text) {
        text = without_byte_order_mark(text);
        const std::size_t first = text.find_first_not_of(" \t\r\n");
        return first != std::string_view::npos && text[first] == '<';
    }

    XmlPathFinder finder_;
    std::string path_text_;
    bool has_path_ = false;
    std::string text_;
};

template <class Paths>
duckdb::unique_ptr<duckdb::FunctionLocalState> make_paths(
    duckdb::ExpressionState& state, const duckdb::BoundFunctionExpression& /*expression*/,
    duckdb::FunctionData* /*data*/) {
    return duckdb::make_uniq<Paths>(state.GetContext());
}

/// Rejects an invalid constant path at bind time, before any row is read.
template <class Paths>
duckdb::unique_ptr<duckdb::FunctionData> check_constant_path(
    duckdb::ClientContext& context, duckdb::ScalarFunction& /*function*/,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    if (!arguments[1]->HasParameter() && arguments[1]->IsFoldable()) {
        const auto path = duckdb::ExpressionExecutor::EvaluateScalar(context, *arguments[1]);
        if (!path.IsNull()) (void)Paths::parse(path.ToString());
    }
    return nullptr;
}

/// Calls `use(row, document, path)` for each row. A NULL document or path gives a NULL result.
template <class Use>
void for_each_document(duckdb::DataChunk& input, Vector& result, const Use& use) {
    const Texts documents(input.data[0], input.size());
    const Texts paths(input.data[1], input.size());
    fill(input, result, [&](std::size_t row) {
        const auto document = documents.at(row);
        const auto path = paths.at(row);
        if (!document || !path) return false;
        use(row, *document, *path);
        return true;
    });
}

template <class Paths>
Paths& paths_of(duckdb::ExpressionState& state) {
    return duckdb::ExecuteFunctionState::GetFunctionState(state)->Cast<Paths>();
}

/// Limits the result size. Matches can be nested: $..* repeats each value once per ancestor.
class TextBudget {
  public:
    void add_document(std::size_t bytes) { left_ += kTimesOfDocument * bytes; }
    void spend(std::size_t bytes) {
        if (bytes > left_)
            raise(sqlstate::kProgramLimitExceeded,
                  "the path selects too much data: its matches are many times larger than the "
                  "documents");
        left_ -= bytes;
    }

  private:
    static constexpr std::size_t kTimesOfDocument = 16;
    std::size_t left_ = std::size_t{64} << 20;
};

template <class Paths>
void list_found(duckdb::DataChunk& input, duckdb::ExpressionState& state, Vector& result) {
    auto& paths = paths_of<Paths>(state);
    TextBudget budget;
    std::size_t size = 0;
    for_each_document(
        input, result, [&](std::size_t row, std::string_view document, std::string_view path) {
            const std::size_t count = paths.find(document, path, SIZE_MAX);
            budget.add_document(document.size());
            duckdb::ListVector::Reserve(result, size + count);
            Vector& values = duckdb::ListVector::GetEntry(result);
            auto* const texts = FlatVector::GetData<duckdb::string_t>(values) + size;
            for (std::size_t i = 0; i < count; ++i) {
                const std::string_view text = paths.text(i);
                budget.spend(text.size());
                texts[i] = duckdb::StringVector::AddString(values, text.data(), text.size());
            }
            FlatVector::GetData<duckdb::list_entry_t>(result)[row] = {size, count};
            size += count;
        });
    duckdb::ListVector::SetListSize(result, size);
}

void tell_if_found(duckdb::DataChunk& input, duckdb::ExpressionState& state, Vector& result) {
    auto& paths = paths_of<JsonPaths>(state);
    for_each_document(
        input, result, [&](std::size_t row, std::string_view document, std::string_view path) {
            FlatVector::GetData<bool>(result)[row] = paths.find(document, path, 1) > 0;
        });
}

template <class Paths>
void add_path_function(duckdb::ClientContext& context, const char* name, const LogicalType& result,
                       const duckdb::scalar_function_t& run) {
    duckdb::ScalarFunctionSet functions(name);
    // A VARCHAR overload avoids the cast to JSON, which would parse the document a second time.
    for (const LogicalType& document : {LogicalType::JSON(), LogicalType(LogicalType::VARCHAR)})
        functions.AddFunction(duckdb::ScalarFunction({document, LogicalType::VARCHAR}, result, run,
                                                     check_constant_path<Paths>, nullptr, nullptr,
                                                     make_paths<Paths>));
    duckdb::CreateScalarFunctionInfo info(std::move(functions));
    info.internal = true;
    duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
}

}  // namespace

void add_document_functions(duckdb::DatabaseInstance& database) {
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        const auto values = LogicalType::LIST(LogicalType::JSON());
        add_path_function<JsonPaths>(context, "jsonpath", values, list_found<JsonPaths>);
        add_path_function<JsonPaths>(context, "jsonpath_exists", LogicalType::BOOLEAN,
                                     tell_if_found);
        const auto texts = LogicalType::LIST(LogicalType::VARCHAR);
        add_path_function<XmlPaths>(context, "xpath", texts, list_found<XmlPaths>);
    });
}

}  // namespace dlog::duck
