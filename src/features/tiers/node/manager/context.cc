#include "tiers/node/manager/context.h"

namespace dlog::tiermanager {

std::unexpected<std::string> failure(const objects::Error& error) {
    return std::unexpected(tiercoordinator::text_of(error));
}

}  // namespace dlog::tiermanager
