#include "duck/types/json_document.h"

#include <cstdlib>

namespace dlog::duck {

using namespace duckdb_yyjson;  // NOLINT(google-build-using-namespace): a C library, wrapped

JsonDocument JsonReader::read(std::string_view json, yyjson_read_err& error,
                              yyjson_read_flag flags) {
    yyjson_alc pool;
    yyjson_alc_pool_init(&pool, pool_.data(), pool_.size());
    // yyjson does not modify the input, since the in-situ flag is not set.
    auto* const text =
        const_cast<char*>(json.data());  // NOLINT(cppcoreguidelines-pro-type-const-cast)
    JsonDocument document(yyjson_read_opts(text, json.size(), flags, &pool, &error),
                          &yyjson_doc_free);
    if (!document && error.code == YYJSON_READ_ERROR_MEMORY_ALLOCATION)  // too large for the pool
        document.reset(yyjson_read_opts(text, json.size(), flags, nullptr, &error));
    return document;
}

JsonText::JsonText(const yyjson_val* value)
    : text_(yyjson_val_write(value, 0, &size_), &std::free) {
    if (!text_) size_ = 0;
}

}  // namespace dlog::duck
