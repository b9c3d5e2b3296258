/// The implementation of Producer: every thread fills an accumulator, and a sender on the client's
/// thread empties it.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/producer/accumulator.h"
#include "client/producer/producer.h"
#include "client/producer/transactions.h"
#include "dlog/producer.h"
#include "port/sync.h"
#include "port/task.h"
#include "sdk/core.h"
#include "sdk/doorbell.h"

namespace dlog::sdk {

class ConsumerCore;

/// Records pass to the client thread in batches, with one wakeup per batch.
class ProducerCore final : public Part, private client::DeliveryListener {
  public:
    /// `transactional_id` is empty for a producer without transactions.
    [[nodiscard]] static Result<Ref<ProducerCore>> open(const Ref<Core>& core,
                                                        const ProducerOptions& options,
                                                        std::string_view transactional_id = {});

    Result<void> take(const ProducerRecord& record, DeliveryObserver* observer, bool may_block);
    Result<void> queue(const ProducerRecord& record, DeliveryObserver& observer);
    Result<void> flush(TimeSpan timeout);
    Result<void> close(TimeSpan timeout);
    [[nodiscard]] std::uint64_t undelivered_records();

    // The next functions are for transactional producers only.
    /// Takes over the transactional id.
    Result<void> initialize();
    Result<void> begin();
    Result<void> send_offsets(ConsumerCore& consumer);
    Result<void> commit();
    Result<void> abort() { return abort(options_.block_max); }
    Result<void> abort(TimeSpan timeout);

    void end() override;
    [[nodiscard]] bool has_ended() override;
    void silence() override { bell_.silence(); }
    void abandon() override;

  private:
    /// A record that waits for buffer space or metadata without blocking a thread.
    struct Parked {
        ProducerRecord record;
        DeliveryObserver* observer = nullptr;
        /// The topic's metadata response count (`MetadataWait::times`) when the topic was first
        /// found missing.
        std::optional<std::uint64_t> asked_before;
    };
    /// The state of the metadata requests for one topic.
    struct MetadataWait {
        std::uint64_t times = 0;  ///< The number of metadata responses for the topic.
        bool is_under_way = false;
        Instant learned_at;            ///< When the last metadata response arrived.
        std::optional<Error> failure;  ///< The error of the last metadata response.
    };
    enum class Step : std::uint8_t { kTaken, kNoRoom, kNoTopic };

    ProducerCore(Ref<Core> core, const ProducerOptions& options, std::string_view transactional_id);

    // A transaction operation to run on the client thread.
    using CoordinatorCall =
        std::function<port::Task<client::Result<void>>(client::Transactions*, Instant)>;
    using Failure = std::optional<Error>;
    Result<void> ask(const CoordinatorCall& question, TimeSpan timeout);
    static port::Task<client::Result<Failure>> answer_on(client::Transactions* transactions,
                                                         port::Task<client::Result<void>> question);
    /// Converts an error, and adds the producer's recovery action. Runs on the client thread.
    [[nodiscard]] static Error transaction_error(const client::Error& error,
                                                 const client::Transactions& transactions);
    [[nodiscard]] bool deliver_all(TimeSpan timeout);
    void reject_records(std::optional<Error> why);
    [[nodiscard]] bool is_transactional() const { return !transactional_id_.empty(); }

    // Any thread may call these while it holds the lock.
    [[nodiscard]] Result<Step> try_append(const ProducerRecord& record, DeliveryObserver* observer);
    [[nodiscard]] Result<void> partition_by_choice(const ProducerRecord& record,
                                                   client::ProducerRecord& inner);
    [[nodiscard]] Error no_room(Step step, const ProducerRecord& record,
                                const Error* failure) const;
    [[nodiscard]] bool may_have_grown(const ProducerRecord& record);
    void want(std::string_view topic);

    // These run on the client thread.
    [[nodiscard]] bool is_closing();
    static port::Task<void> listen(Ref<ProducerCore> self);
    static port::Task<void> pump(Ref<ProducerCore> self);
    static port::Task<void> learn(Ref<ProducerCore> self, std::string topic);
    [[nodiscard]] std::vector<client::PendingBatchPtr> collect(Instant& wake_at);
    void delivered(const client::Delivery& delivery) override;
    void retry_parked(std::vector<std::pair<DeliveryObserver*, Error>>& refused);
    void refresh_partition_counts(const std::vector<client::PendingBatchPtr>& batches);

    const Ref<Core> core_;
    const ProducerOptions options_;
    const std::string transactional_id_;
    Doorbell bell_;
    std::mutex calls_;  ///< Serializes transaction calls. Lock it before `mutex_`.

    std::mutex mutex_;
    std::condition_variable changed_;
    std::uint32_t waiting_threads_ = 0;
    client::Accumulator accumulator_;
    std::deque<Parked> parked_;
    std::map<std::string, MetadataWait, std::less<>> asked_;
    std::set<std::string, std::less<>> wanted_;  ///< topics whose metadata is needed
    std::optional<Error> first_failure_;
    std::optional<Error> rejection_;  ///< Why records are rejected outside an open transaction.
    std::uint32_t flushing_ = 0;
    bool is_closing_ = false;
    bool has_ended_ = false;

    // Used only by the client thread.
    client::Producer sender_;
    port::Notifier news_;
    bool has_news_ = false;
};

}  // namespace dlog::sdk
