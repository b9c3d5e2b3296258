#include "federation/cometbft/json.h"

#include <optional>
#include <vector>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/time_text.h"
#include "crypto/digest/base64.h"

namespace dlog::cometbft {

namespace {

std::string hex_json(ByteView bytes) {
    return json_string(upper_ascii(hex(bytes)));
}

/// CometBFT quotes 64-bit integers.
std::string int64_json(std::int64_t number) {
    return json_string(std::to_string(number));
}

std::string block_id_json(const std::optional<Hash>& hash) {
    const std::string text = hex_json(hash ? ByteView(*hash) : ByteView());
    return json_object(
        {{"hash", text}, {"parts", json_object({{"total", hash ? "1" : "0"}, {"hash", text}})}});
}

std::string header_json(const Header& header) {
    return json_object({{"version", json_object({{"block", int64_json(kBlockProtocol)},
                                                 {"app", int64_json(header.app_version)}})},
                        {"chain_id", json_string(header.chain_id)},
                        {"height", int64_json(header.height)},
                        {"time", json_string(utc_text(Timestamp{header.time_ms}))},
                        {"last_block_id", block_id_json(header.last_block)},
                        {"last_commit_hash", hex_json({})},
                        {"data_hash", hex_json(header.data_hash)},
                        {"validators_hash", hex_json(header.validators_hash)},
                        {"next_validators_hash", hex_json(header.next_validators_hash)},
                        {"consensus_hash", hex_json(header.consensus_hash)},
                        {"app_hash", hex_json(header.app_hash)},
                        {"last_results_hash", hex_json(header.last_results_hash)},
                        {"evidence_hash", hex_json({})},
                        {"proposer_address", hex_json(header.proposer)}});
}

}  // namespace

std::string commit_json(const Header& header, const Commit& commit,
                        const ValidatorSet& validators) {
    const std::string absent = json_object({{"block_id_flag", "1"},
                                            {"validator_address", hex_json({})},
                                            {"timestamp", json_string("0001-01-01T00:00:00Z")},
                                            {"signature", "null"}});
    std::vector<std::string> signatures(validators.size(), absent);
    for (const auto& [validator, signature] : commit.signatures) {
        signatures.at(validator) =
            json_object({{"block_id_flag", "2"},
                         {"validator_address", hex_json(address_of(validators[validator].key))},
                         {"timestamp", json_string("1970-01-01T00:00:00Z")},
                         {"signature", json_string(digest::to_base64(signature))}});
    }
    const std::string votes = json_object({{"height", int64_json(header.height)},
                                           {"round", std::to_string(commit.round)},
                                           {"block_id", block_id_json(header.hash())},
                                           {"signatures", json_array(signatures)}});
    return json_object(
        {{"signed_header", json_object({{"header", header_json(header)}, {"commit", votes}})},
         {"canonical", "true"}});
}

std::string validators_json(Height height, const ValidatorSet& validators) {
    const auto json_of = [](const Validator& validator) {
        return json_object(
            {{"address", hex_json(address_of(validator.key))},
             {"pub_key", json_object({{"type", json_string("tendermint/PubKeyEd25519")},
                                      {"value", json_string(digest::to_base64(validator.key))}})},
             {"voting_power", int64_json(validator.power)},
             {"proposer_priority", int64_json(0)}});
    };
    const std::string count = int64_json(std::ssize(validators.validators));
    return json_object({{"block_height", int64_json(height)},
                        {"validators", json_array(validators.validators, json_of)},
                        {"count", count},
                        {"total", count}});
}

}  // namespace dlog::cometbft
