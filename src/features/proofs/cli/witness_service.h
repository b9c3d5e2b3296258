/// A witness (c2sp.org/tlog-witness). Its state directory stores the last checkpoint that it
/// cosigned for each log.
#pragma once

#include <cstddef>
#include <expected>
#include <string>

#include "http/response.h"
#include "http/server.h"
#include "merkle/checkpoint.h"
#include "merkle/key_chain.h"
#include "merkle/keys.h"
#include "merkle/witness.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::cli {

/// Owned by one core.
class WitnessService {
  public:
    /// `logs` holds the keys of the logs to follow, as configured by the operator. `dir` must
    /// exist.
    WitnessService(const port::Ports& ports, std::string dir, merkle::SignerKey key,
                   merkle::Trust logs)
        : ports_(ports), dir_(std::move(dir)), key_(std::move(key)), logs_(std::move(logs)) {}
    WitnessService(const WitnessService&) = delete;
    WitnessService& operator=(const WitnessService&) = delete;

    /// Loads the saved key chains, so that the logs' latest keys are trusted.
    [[nodiscard]] port::Task<std::expected<void, std::string>> open();
    [[nodiscard]] port::Task<http::Response> answer(http::Request request);

    [[nodiscard]] const merkle::VerifierKey& key() const { return key_.verifier(); }

  private:
    [[nodiscard]] port::Task<merkle::WitnessResponse> add_checkpoint(std::string request);
    [[nodiscard]] port::Task<merkle::WitnessResponse> add_keys(std::string text);
    /// Returns an empty string if the file does not exist.
    [[nodiscard]] port::Task<std::expected<std::string, merkle::WitnessResponse>> read(
        std::string name);
    /// Warns the operator that a log may have forked, and saves both signed checkpoints as
    /// evidence.
    [[nodiscard]] port::Task<void> save_evidence(std::string origin, std::string text);
    /// Replaces the file, which is durable when this returns.
    [[nodiscard]] port::Task<std::expected<void, merkle::WitnessResponse>> keep(std::string name,
                                                                                std::string text);

    const port::Ports& ports_;
    const std::string dir_;
    const merkle::SignerKey key_;
    merkle::Trust logs_;
    std::size_t log_count_ = 0;  ///< number of logs cosigned so far
    /// Serializes requests, because the state must not change while one is being handled.
    bool is_answering_ = false;
    port::Notifier answered_;
};

}  // namespace dlog::cli
