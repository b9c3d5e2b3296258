#include "kafka/internal_call.h"

#include "kafka/gateway.h"
#include "kafka/internal_net.h"
#include "node/core.h"

namespace dlog::kafka {

namespace {

class CloseOnTimeout final : public port::Timer {
  public:
    CloseOnTimeout(port::Clock& clock, port::Connection& connection) : connection_(connection) {
        clock.arm(*this, clock.now() + kInternalCallTimeout);
    }
    void fired() override { connection_.close(); }

  private:
    port::Connection& connection_;
};

}  // namespace

port::Task<std::optional<Buffer>> exchange_frames(node::Core* core, access::Caller caller,
                                                  NodeId node, Buffer request) {
    InternalNet net(core->part<Gateway>(), std::move(caller));
    const auto connection = co_await net.connect(inner_address(node));
    if (!connection) co_return std::nullopt;
    const CloseOnTimeout timeout(core->ports.clock, **connection);
    const std::optional<Buffer> frame = co_await exchange_on(connection->get(), std::move(request));
    if (!frame) co_return std::nullopt;
    constexpr std::size_t kPrefixBytes = sizeof(std::int32_t);
    co_return frame->slice(kPrefixBytes, frame->size() - kPrefixBytes);
}

}  // namespace dlog::kafka
