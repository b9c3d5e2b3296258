/// A client's rights on transactional ids: the part of authorization.h that few requests need.
#pragma once

#include <string_view>

namespace dlog::kafka {

struct Request;

/// Whether the client may do to the id what the request's API does to it. A refusal is noted in the
/// audit.
[[nodiscard]] bool may_use_transactional_id(const Request& request, std::string_view id);
/// Like `may_use_transactional_id`, but without a note, for answers that list what there is.
[[nodiscard]] bool is_transactional_id_listed(const Request& request, std::string_view id);

}  // namespace dlog::kafka
