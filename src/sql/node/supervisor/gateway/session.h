/// Serves one SQL session's requests for object stores (wire/ipc/schema/objects.kafka).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "contract/error.h"
#include "node/audited_change.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/gateway/gateway.h"
#include "wire/ipc/frame.h"

namespace dlog::gateway {

/// The resources that one engine uses on one core. A request counts until the store has responded,
/// even if its statement was cancelled.
struct EngineUsage {
    int listings = 0;
    int reads = 0;
    port::Notifier request_ended;
    int uploads = 0;
    std::size_t buffered_bytes = 0;
};

/// The session's user, and the services that act on that user's behalf.
struct SessionContext {
    User user;
    std::function<bool()> is_interrupted;
    /// Waits for the fetch quota. This and `audit` may be null.
    std::function<port::Task<void>(std::size_t bytes)> charge = {};
    std::function<port::Task<void>(node::AuditedChange)> audit = {};
};

struct Response {
    ipc::ToEngine message = ipc::Done();
    std::vector<Buffer> payload = {};
};

/// Belongs to its core, and must outlive its `serve` calls. They return promptly after an
/// interrupt, whatever the store does.
class Session {
  public:
    Session(CoreGateway& gateway, std::shared_ptr<EngineUsage> usage, SessionContext context)
        : gateway_(gateway), usage_(std::move(usage)), context_(std::move(context)) {}

    using ResponseTask = port::Task<contract::Result<Response>>;
    [[nodiscard]] ResponseTask serve(ipc::ListObjects request);
    [[nodiscard]] ResponseTask serve(ipc::ReadObject request);
    [[nodiscard]] ResponseTask serve(ipc::CheckTarget request);
    [[nodiscard]] ResponseTask serve(ipc::CreateObject request);
    [[nodiscard]] ResponseTask serve(ipc::WriteObject request);
    [[nodiscard]] ResponseTask serve(ipc::EndObject request);
    /// Fails if the topic is an external table or location that the user may not define.
    [[nodiscard]] port::Task<contract::Result<void>> check_new_topic(const ipc::CreateTopic* topic);

    /// Aborts the unfinished uploads in the background.
    void abort_uploads();

    struct Upload;

  private:
    port::Task<void> audit(const char* action, std::string url, protocol::ErrorCode outcome);
    /// Returns `result`, and records it in the audit log if a privilege is missing.
    template <class T>
    port::Task<contract::Result<T>> audited(contract::Result<T> result, const char* action,
                                            std::string url);
    port::Task<contract::Result<schema::ObjectUrl>> authorize_read(std::string table_id,
                                                                   std::string url);
    port::Task<contract::Result<schema::ObjectUrl>> authorize_write(std::string url);
    /// Lists up to `count` of the objects that the URL selects.
    port::Task<contract::Result<ipc::ObjectList>> list(schema::ObjectUrl url, std::size_t count);

    CoreGateway& gateway_;
    const std::shared_ptr<EngineUsage> usage_;
    const SessionContext context_;
    std::map<std::int64_t, std::shared_ptr<Upload>> uploads_;
    std::shared_ptr<Upload> last_removed_;
};

}  // namespace dlog::gateway
