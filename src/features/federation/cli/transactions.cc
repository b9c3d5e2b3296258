// `dlog federation submit` and `dlog federation sign`.
#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "base/hex.h"
#include "base/result.h"
#include "base/text.h"
#include "base/trim.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "federation/chain/actions.h"
#include "federation/cli/handlers.h"
#include "federation/cli/identity_files.h"
#include "files/new_file.h"
#include "http/client.h"
#include "port/clock.h"
#include "reactor/reactor.h"

namespace dlog::cli {

namespace {

/// An account's state, as a member's RPC reports it.
struct AccountState {
    std::string chain_id;
    std::int64_t nonce = 0;
    std::string last_transaction;
    std::vector<std::string> keys;
};

class MemberClient {
  public:
    MemberClient(const port::Ports& ports, port::Endpoint endpoint, Duration timeout)
        : ports_(ports), endpoint_(std::move(endpoint)), deadline_(ports.clock.now() + timeout) {}

    port::Task<chain::Result<AccountState>> account(std::string name) {
        DLOG_CO_TRY_ASSIGN(const std::string body,
                           co_await call("GET", "/account?name=" + percent_encoded(name), {}));
        try {
            const auto json = nlohmann::json::parse(body);
            co_return AccountState{json.at("federation"), json.at("nonce"),
                                   json.at("last_transaction"), json.at("keys")};
        } catch (const nlohmann::json::exception&) {
            co_return unexpected(endpoint_.text() + " is not the RPC address of a member");
        }
    }

    /// Returns once the transaction is in a block that the member has stored.
    port::Task<chain::Result<void>> commit(chain::Transaction transaction) {
        const auto unknown = [&](const std::string& reason) {
            return unexpected(reason +
                              "\n  the outcome is unknown: look for it in the ledger topic");
        };
        DLOG_CO_TRY_ASSIGN(const AccountState before, co_await account(transaction.account));
        std::erase_if(transaction.signatures, [&](const auto& signature) {
            if (std::ranges::count(before.keys, hex(signature.first)) > 0) return false;
            tell(kOk, "ignoring the key " + hex(signature.first) + ", which may not sign for " +
                          transaction.account);
            return true;
        });
        DLOG_CO_TRY(co_await call("POST", "/transaction", transaction.to_json()));
        for (;;) {
            const auto state = co_await account(transaction.account);
            if (!state) co_return unknown(state.error());
            if (state->last_transaction == hex(transaction.id())) co_return {};
            if (state->nonce == transaction.nonce + 1) {
                co_return unexpected(
                    "another transaction of the account was committed in its place");
            }
            if (state->nonce > transaction.nonce)
                co_return unknown("the account has later transactions");
            if (ports_.clock.now() >= deadline_)
                co_return unknown("the transaction is in no block yet");
            co_await port::sleep_for(ports_.clock, milliseconds(20));
        }
    }

  private:
    port::Task<chain::Result<std::string>> call(std::string method, std::string path,
                                                std::string body) {
        http::Call request =
            http::single_call(method, {false, endpoint_, std::move(path)}, seconds(10));
        request.body = Buffer::copy_of(as_bytes(body));
        const auto reply = co_await http::fetch(ports_, nullptr, std::move(request));
        if (!reply) {
            co_return unexpected(reply.error() + (method == "POST"
                                                      ? "\n  the outcome is unknown"
                                                      : "\n  --rpc is a member's RPC address"));
        }
        if (reply->status != 200) co_return unexpected(std::string(trim(reply->body)));
        co_return reply->body;
    }

    const port::Ports ports_;
    const port::Endpoint endpoint_;
    const Instant deadline_;
};

chain::Result<void> add_signatures(const Invocation& invocation, chain::Transaction& transaction) {
    for (const std::string& path : invocation.all("key")) {
        DLOG_TRY_ASSIGN(const chain::PrivateKey key, read_federation_key(path));
        transaction.sign(key);
    }
    return {};
}

chain::Result<chain::Transaction> read_transaction(const std::string& path) {
    DLOG_TRY_ASSIGN(const std::string text, read_text(path));
    auto transaction = chain::Transaction::from_json(text);
    if (!transaction) return unexpected(path + ": " + transaction.error());
    return transaction;
}

std::string describe_file(const std::string& path, const chain::Transaction& transaction) {
    return path + " has " + plural(transaction.signatures.size(), "signature") + " of " +
           transaction.account + " in " + transaction.chain_id + " for: " + transaction.command();
}

/// Returns the line to print.
chain::Result<std::string> save_transaction(const std::string& path,
                                            const chain::Transaction& transaction) {
    DLOG_TRY(files::replace_file(path, transaction.to_json() + '\n'));
    return describe_file(path, transaction);
}

/// Returns the line to print.
port::Task<chain::Result<std::string>> submit_transaction(MemberClient* member,
                                                          const Invocation* invocation) {
    chain::Transaction transaction;
    if (invocation->is_given("file")) {
        DLOG_CO_TRY_ASSIGN(transaction, read_transaction(invocation->option("file")));
    } else {
        const std::string account = invocation->option("account");
        const std::vector<std::string>& words = invocation->arguments;
        DLOG_CO_TRY_ASSIGN(const AccountState state, co_await member->account(account));
        transaction = {
            state.chain_id, account, state.nonce, words.front(), {words.begin() + 1, words.end()}};
    }
    if (!std::ranges::all_of(transaction.arguments, is_utf8))
        co_return unexpected("the arguments must be UTF-8");
    const chain::Action* const action = chain::find_action(transaction.action);
    if (action == nullptr || !action->uses_nonce()) {
        co_return unexpected("there is no action " + transaction.action +
                             "\n  `dlog help federation submit` lists the actions");
    }
    DLOG_CO_TRY(add_signatures(*invocation, transaction));
    if (invocation->is_given("output"))
        co_return save_transaction(invocation->option("output"), transaction);
    DLOG_CO_TRY(co_await member->commit(transaction));
    if (transaction.action == "propose")
        tell(kOk, "`dlog federation status` shows the proposal's number");
    co_return "committed: " + transaction.command();
}

int print_outcome(const chain::Result<std::string>& line) {
    if (!line) return tell(kFailed, line.error());
    return write_out(printable(*line) + '\n') ? kOk : kFailed;
}

port::Task<void> submit_and_print(MemberClient member, const Invocation* invocation,
                                  int* exit_code) {
    *exit_code = print_outcome(co_await submit_transaction(&member, invocation));
}

}  // namespace

int federation_submit(const Invocation& invocation) {
    const bool has_action = !invocation.arguments.empty();
    if (has_action == invocation.is_given("file") || has_action != invocation.is_given("account")) {
        return tell(kUsage, "give either an action and --account, or --file");
    }
    if (std::error_code error; std::filesystem::exists(invocation.option("output"), error)) {
        return tell(kUsage, invocation.option("output") + " already exists");
    }
    std::string rpc = invocation.option("rpc");
    if (rpc.starts_with("http://")) rpc.erase(0, rpc.find("//") + 2);
    port::Endpoint endpoint;
    if (!port::parse_endpoint(rpc, endpoint)) return tell(kUsage, "--rpc must be HOST:PORT");
    const auto timeout_ms =
        whole_number("timeout-ms", invocation.option("timeout-ms"), 1, 86'400'000);
    if (!timeout_ms) return tell(kUsage, timeout_ms.error());
    int exit_code = kFailed;
    reactor::Reactor reactor({.core_count = 1});
    reactor.run_and_wait(CoreId(0), [&](port::Ports& ports) {
        return submit_and_print({ports, endpoint, milliseconds(*timeout_ms)}, &invocation,
                                &exit_code);
    });
    reactor.stop();
    return exit_code;
}

int federation_sign(const Invocation& invocation) {
    const std::string& path = invocation.arguments.front();
    auto transaction = read_transaction(path);
    if (!transaction) return tell(kFailed, transaction.error());
    if (!invocation.is_given("key")) return print_outcome(describe_file(path, *transaction));
    if (const auto added = add_signatures(invocation, *transaction); !added)
        return tell(kFailed, added.error());
    return print_outcome(save_transaction(path, *transaction));
}

}  // namespace dlog::cli
