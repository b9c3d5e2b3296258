#include "remote/remote_locks.h"

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "contract/log.h"
#include "remote/request.h"
#include "serde/cdc/table_format.h"
#include "serde/decoding/table_keys.h"
#include "wire/ipc/node_messages.h"
#include "wire/ipc/start_options.h"

namespace dlog::remote {

namespace {

class RemoteLocks final : public contract::Locks {
  public:
    RemoteLocks(NodeLink& link, std::int64_t session, std::int64_t number, WaitHooks waits)
        : link_(link), session_(session), number_(number), waits_(std::move(waits)) {}
    RemoteLocks(const RemoteLocks&) = delete;
    RemoteLocks& operator=(const RemoteLocks&) = delete;

    ~RemoteLocks() override {
        if (!is_used_) return;
        ipc::UndoLocks request;
        request.transaction = number_;
        request.is_end = true;
        // Wait, because the client may next use NOWAIT in another session, which could overtake a
        // release on its way to another core or node.
        (void)ask<ipc::Done>(link_, session_, request);
    }

    contract::Result<std::vector<contract::RowGrant>> lock_rows(
        const contract::TopicPtr& topic, std::span<const std::string> keys,
        const contract::LockOptions& options, std::size_t grants_max) override {
        std::vector<std::string> stored;
        if (topic->cdc && topic->cdc->keys) {
            // No record has a key that the format cannot express, so any text will do for it.
            for (const std::string& key : keys)
                stored.push_back(
                    decoding::stored_key(*topic->cdc->keys, topic->subjects.schemas.get(), key)
                        .value_or(key));
            keys = stored;
        }
        const std::lock_guard lock(mutex_);
        ipc::AcquireLocks request = make_request(*topic, options);
        std::vector<contract::RowGrant> grants;
        grants_max = std::min(grants_max, keys.size());
        while (grants.size() < keys.size() && grants_max > 0) {
            request.grants_max = static_cast<std::int64_t>(grants_max);
            request.keys.clear();
            std::size_t bytes = 0;
            for (const std::string& key : keys.subspan(grants.size())) {
                if (request.keys.size() == ipc::kLockKeysMax || bytes >= kRequestBytes) break;
                request.keys.push_back({as_bytes(key)});
                bytes += key.size();
            }
            DLOG_TRY_ASSIGN(const ipc::LockGrants response, send(request));
            for (const auto& [is_granted, latest] : response.grants) {
                grants.push_back({is_granted, latest});
                if (is_granted) --grants_max;
            }
            request.may_wait = response.must_wait;
        }
        grants.resize(keys.size());
        return grants;
    }

    contract::Result<void> lock_table(const contract::TopicPtr& topic,
                                      const contract::LockOptions& options) override {
        const std::lock_guard lock(mutex_);
        ipc::AcquireLocks request = make_request(*topic, options);
        request.is_table = true;
        request.is_keyed = topic->is_keyed();
        DLOG_TRY_ASSIGN(const ipc::LockGrants response, send(request));
        if (!response.must_wait) return {};
        request.may_wait = true;
        DLOG_TRY(send(request));
        return {};
    }

    contract::Result<void> confirm(bool guards_reads) override {
        const std::lock_guard lock(mutex_);
        if (!needs_confirmation_) return {};
        ipc::ConfirmLocks request;
        request.guards_reads = guards_reads;
        request.transaction = number_;
        DLOG_TRY(ask<ipc::Done>(link_, session_, request));
        return {};
    }

    void roll_back_to(std::uint64_t step) override {
        const std::lock_guard lock(mutex_);
        if (!is_used_ || step > last_step_) return;
        ipc::UndoLocks request;
        request.transaction = number_;
        request.step = static_cast<std::int64_t>(step);
        // This fails only if the session has ended, which releases all its locks.
        (void)ask<ipc::Done>(link_, session_, request);
    }

  private:
    /// No more keys are added to a request of this size.
    static constexpr std::size_t kRequestBytes = 256 << 10;

    ipc::AcquireLocks make_request(const contract::Topic& topic,
                                   const contract::LockOptions& options) {
        last_step_ = std::max(last_step_, options.step);
        ipc::AcquireLocks request;
        request.transaction = number_;
        request.topic = topic.address();
        request.version = topic.version;
        request.topic_id = topic.id;
        request.mode = static_cast<std::int8_t>(options.mode);
        request.wait = static_cast<std::int8_t>(options.wait);
        request.timeout_ms = options.timeout_ms;
        request.step = static_cast<std::int64_t>(options.step);
        return request;
    }

    /// Most requests do not wait, so the statement gives up its place only for one that must.
    contract::Result<ipc::LockGrants> send(const ipc::AcquireLocks& request) {
        if (request.may_wait && !waits_.begin()) {
            return contract::fail(sqlstate::kInsufficientResources,
                                  "too many statements are waiting for locks: the limit is " +
                                      std::to_string(ipc::kWaitingStatementsMax),
                                  "Try again later, or use fewer connections.");
        }
        is_used_ = true;
        auto response = ask<ipc::LockGrants>(link_, session_, request);
        if (request.may_wait) waits_.end();
        if (waits_.refresh_topics) waits_.refresh_topics();
        if (!response) return std::unexpected(std::move(response).error());
        needs_confirmation_ = response->message.needs_confirmation;
        return std::move(response->message);
    }

    NodeLink& link_;
    const std::int64_t session_;
    const std::int64_t number_;
    const WaitHooks waits_;
    std::mutex mutex_;  ///< The node accepts one request per transaction at a time.
    bool is_used_ = false;
    bool needs_confirmation_ = false;
    std::uint64_t last_step_ = 0;
};

}  // namespace

std::shared_ptr<contract::Locks> open_locks(NodeLink& link, std::int64_t session,
                                            std::int64_t number, WaitHooks waits) {
    return std::make_shared<RemoteLocks>(link, session, number, std::move(waits));
}

}  // namespace dlog::remote
