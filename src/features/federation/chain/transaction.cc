#include "federation/chain/transaction.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"

namespace dlog::chain {

namespace {

Buffer signed_bytes_of(const Transaction& transaction) {
    return encode(std::string("dlog transaction"), transaction.id());
}

}  // namespace

Hash Transaction::id() const {
    return hash_of(chain_id, account, nonce, action, arguments, data);
}

void Transaction::sign(const PrivateKey& key) {
    signatures[key.public_key()] = key.sign(signed_bytes_of(*this).view());
}

Result<void> Transaction::verify(const std::vector<PublicKey>& keys, std::int64_t threshold) const {
    const Buffer message = signed_bytes_of(*this);
    for (const auto& [key, signature] : signatures) {
        if (std::ranges::find(keys, key) == keys.end()) {
            return unexpected("the key " + hex(key) + " may not sign this for " + account);
        }
        if (!cometbft::verifies(key, message.view(), signature)) {
            return unexpected("the signature of the key " + hex(key) + " is invalid");
        }
    }
    if (std::ssize(signatures) >= threshold) return {};
    return unexpected("the account " + account + " requires " + plural(threshold, "signature") +
                      ", but the transaction has " + std::to_string(signatures.size()));
}

std::string Transaction::command() const {
    const auto is_plain = [](char c) {
        return is_alphanumeric(c) || std::string_view("=./:_-").contains(c);
    };
    std::string text = action;
    for (const std::string& argument : arguments) {
        const std::string_view quote =
            !argument.empty() && std::ranges::all_of(argument, is_plain) ? "" : "'";
        text.append(" ").append(quote);
        for (const char c : argument) text += c == '\'' ? std::string("'\\''") : std::string(1, c);
        text += quote;
    }
    return text;
}

std::string Transaction::to_json() const {
    const auto signature_json = [](const auto& entry) {
        return json_string(hex(entry.first)) + ':' + json_string(hex(entry.second));
    };
    return json_object({{"federation", json_string(chain_id)},
                        {"account", json_string(account)},
                        {"nonce", std::to_string(nonce)},
                        {"action", json_string(action)},
                        {"arguments", json_array(arguments, json_string)},
                        {"signatures", '{' + joined(signatures, ",", signature_json) + '}'}});
}

Result<Transaction> Transaction::from_json(std::string_view text) {
    try {
        const auto json = nlohmann::json::parse(text);
        Transaction transaction{.chain_id = json.at("federation"), .account = json.at("account")};
        json.at("nonce").get_to(transaction.nonce);
        json.at("action").get_to(transaction.action);
        json.at("arguments").get_to(transaction.arguments);
        for (const auto& [key_text, signature_text] : json.at("signatures").get<Settings>()) {
            DLOG_TRY_ASSIGN(const PublicKey key, parse_key(key_text));
            const auto signature = cometbft::from_hex<Signature>(signature_text);
            if (!signature) return unexpected("a signature has 128 hexadecimal digits");
            transaction.signatures[key] = *signature;
        }
        return transaction;
    } catch (const nlohmann::json::exception& error) {
        return unexpected("this is not a transaction: " + std::string(error.what()));
    }
}

}  // namespace dlog::chain
