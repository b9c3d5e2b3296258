/// ACL checks on transactional ids: the part of authorization.h that few requests need.
#pragma once

#include <string_view>

namespace dlog::kafka {

struct Request;

/// Whether the ACLs allow the API's operation on the transactional id. A denial is audited.
/// Writing with one of the ids that nodes use for SQL also needs ALTER on the cluster.
[[nodiscard]] bool may_use_transactional_id(const Request& request, std::string_view id);
/// Like `may_use_transactional_id`, but a denial is not audited. For responses that list resources.
[[nodiscard]] bool is_transactional_id_listed(const Request& request, std::string_view id);

}  // namespace dlog::kafka
