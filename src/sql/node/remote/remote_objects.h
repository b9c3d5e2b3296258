/// A session's `contract::Objects`, from outside the node process.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "contract/objects.h"
#include "remote/node_link.h"

namespace dlog::remote {

/// `link` must outlive this object and everything it returns.
class RemoteObjects final : public contract::Objects {
  public:
    RemoteObjects(NodeLink& link, std::int64_t session) : link_(link), session_(session) {}

    contract::Result<std::shared_ptr<contract::ObjectSet>> open_table(
        const contract::Topic& table) override;
    contract::Result<std::shared_ptr<contract::ObjectSet>> open_url(std::string_view url) override;
    contract::Result<bool> check_target(std::string_view url) override;
    contract::Result<std::unique_ptr<contract::ObjectWriter>> create(
        std::string_view url, std::string_view name) override;

  private:
    contract::Result<std::shared_ptr<contract::ObjectSet>> open(const std::string& table_id,
                                                                std::string_view url);

    NodeLink& link_;
    const std::int64_t session_;
    std::atomic<std::int64_t> last_upload_ = 0;
};

}  // namespace dlog::remote
