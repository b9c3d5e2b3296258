#include "api/api.h"

#include "base/result.h"

namespace dlog::api {

contract::Result<void> read_rows(Source& source, std::string_view sql, const TakeRows& take) {
    contract::Result<void> result = source.query(sql, take);
    if (!result && result.error().sqlstate == "42P01") return {};  // undefined_table
    return result;
}

contract::Result<void> check_cancelled(const Source& source) {
    if (!source.is_cancelled()) return {};
    return unexpected(contract::Error{.sqlstate = "57014", .message = "the query was canceled"});
}

}  // namespace dlog::api
