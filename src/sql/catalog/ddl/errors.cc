#include "ddl/errors.h"

#include <utility>

#include "base/quotes.h"
#include "base/sqlstate.h"

namespace dlog::ddl {

Failure reject(std::string message, std::string hint) {
    return fail(sqlstate::kFeatureNotSupported, std::move(message), std::move(hint));
}

std::string quoted(std::string_view name) {
    return in_quotes(name, '"');
}

}  // namespace dlog::ddl
