#include "wire/api/api.h"

#include "base/result.h"
#include "base/sqlstate.h"

namespace dlog::api {

contract::Result<void> read_rows(Source& source, std::string_view sql, const TakeRows& take) {
    contract::Result<void> result = source.query(sql, take);
    if (!result && result.error().sqlstate == sqlstate::kUndefinedTable) return {};
    return result;
}

contract::Result<void> check_cancelled(const Source& source) {
    if (!source.is_cancelled()) return {};
    return contract::fail(sqlstate::kQueryCanceled, "the query was canceled");
}

}  // namespace dlog::api
