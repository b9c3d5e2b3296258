/// The parts of AlterConfigs that concern tenants.
#pragma once

#include "kafka/request.h"
#include "metadata/alter_configs.h"
#include "port/task.h"

namespace dlog::kafka {

/// Commits an authorized request whose only resource is a tenant. A deletion also removes the
/// tenant's subjects from the schema registry.
[[nodiscard]] port::Task<metadata::Rejection> alter_tenant(const Request* request,
                                                           metadata::AlterConfigs alteration);

/// A tenant's administrator can grant roles only to the tenant's users, and cannot delete the role
/// of administrators. The result is kNone for other callers and resources.
[[nodiscard]] metadata::Rejection check_tenant_role(const Request& request,
                                                    const metadata::AlteredResource& resource);

}  // namespace dlog::kafka
