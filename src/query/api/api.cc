#include "api/api.h"

#include "base/result.h"

namespace dlog::api {

engine::Result<void> read_rows(Source& source, std::string_view sql, const TakeRows& take) {
    engine::Result<void> result = source.query(sql, take);
    if (!result && result.error().sqlstate == "42P01") return {};  // undefined_table
    return result;
}

engine::Result<void> check_cancelled(const Source& source) {
    if (!source.is_cancelled()) return {};
    return unexpected(engine::Error{.sqlstate = "57014", .message = "the query was canceled"});
}

}  // namespace dlog::api
