#include "guard/connection_limits.h"

#include "access/tenant.h"
#include "base/assert.h"
#include "guard/tenants/accounts.h"
#include "metadata/tenants/settings.h"
#include "node/node_config.h"

namespace dlog::guard {

Admission::~Admission() {
    if (counts_ != nullptr) counts_->leave(address_);
}

std::expected<void, std::string> Admission::count_tenant(const node::Core& core,
                                                         const access::Caller& caller) {
    const std::string_view tenant = access::tenant_of(caller);
    if (tenant_ != nullptr && *tenant_ != tenant) tenant_.reset();
    if (tenant_ != nullptr || tenant.empty()) return {};
    const metadata::State& state = core.view->state();
    if (!state.tenants().contains(tenant))
        return std::unexpected("The user's tenant does not exist.");
    tenant_ = tenants::Accounts::of(core).admit_connection(state, tenant);
    if (tenant_ != nullptr) return {};
    return std::unexpected(metadata::tenant_limit_error(state, tenant, "connections.max"));
}

std::optional<Admission> ConnectionCounts::enter(std::uint32_t connections_max) {
    const std::lock_guard lock(mutex_);
    if (open_ >= connections_max) return std::nullopt;
    ++open_;
    Admission admission;
    admission.counts_ = this;
    return admission;
}

bool ConnectionCounts::count_address(Admission& admission, std::string_view address,
                                     std::uint32_t most) {
    DLOG_ASSERT(admission.counts_ == this && admission.address_.empty());
    if (most == node::kNoConnectionLimit) return true;
    const std::lock_guard lock(mutex_);
    const auto found = by_address_.find(address);
    const std::uint32_t open = found == by_address_.end() ? 0 : found->second;
    if (open >= most) return false;
    admission.address_ = address;
    ++by_address_[admission.address_];
    return true;
}

std::size_t ConnectionCounts::addresses() const {
    const std::lock_guard lock(mutex_);
    return by_address_.size();
}

void ConnectionCounts::leave(const std::string& address) {
    const std::lock_guard lock(mutex_);
    DLOG_ASSERT(open_ > 0);
    --open_;
    if (address.empty()) return;
    const auto found = by_address_.find(address);
    DLOG_ASSERT(found != by_address_.end() && found->second > 0, address);
    if (--found->second == 0) by_address_.erase(found);
}

}  // namespace dlog::guard
