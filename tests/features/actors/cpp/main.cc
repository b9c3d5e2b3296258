// The C++ hosts and callers of tests/features/actors.
//
//     actors host BOOTSTRAP ACTOR TYPE OPTIONS   prints "ready", and hosts until its input ends
//     actors call BOOTSTRAP                      prints one outcome for each line of its input
#include <dlog/actor.h>

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <map>
#include <stdexcept>
#include <thread>

int patterns_main(int argc, char** argv);

namespace {

using namespace std::chrono_literals;
using dlog::ActorContext;
using dlog::Json;

dlog::Client* the_client = nullptr;

struct Add {
    std::int64_t amount;
};
struct Pay {
    std::int64_t amount;
    std::string to;
};
struct Get {};
struct Emit {
    std::string topic;
    std::size_t size;
};

/// It behaves like the class Account of host_test.py, and has some more ways to fail.
struct Account {
    using Handles = dlog::Messages<Add, Pay, Get, dlog::ActorMessage>;
    static constexpr dlog::Supervision kSupervision{.attempts = 2, .backoff = 10ms, .timeout = 1h};

    std::int64_t balance = 0;

    std::int64_t on(const Add& add) { return balance += add.amount; }
    std::int64_t on(const Get&) const { return balance; }
    dlog::ActorReply<> on(const Pay& pay, ActorContext& context) {
        balance -= pay.amount;
        context.tell(context.type(), pay.to, Add{pay.amount});
        if (balance < 0) return dlog::reject("insufficient funds");
        return {};
    }
    dlog::Result<void> on(const dlog::ActorMessage& message, ActorContext& context) {
        const auto& [type, body] = message;
        balance += 1000;
        if (type == "Later") {
            const std::chrono::duration<double> delay(body.as<double>().value());
            context.set_timer("later", dlog::TimeSpan(delay), Add{1});
        } else if (type == "Emit") {
            const Emit emit = body.as<Emit>().value();
            const std::string value = R"({"text":")" + std::string(emit.size, 'x') + "\"}";
            context.emit({.topic = emit.topic, .value = value});
        } else if (type == "Tell") {
            context.tell(body.as<std::string>().value(), "ann", Get{});
        } else if (type == "Spawn") {
            context.spawn(body["type"].as<std::string>().value(),
                          body["key"].as<std::string>().value());
        } else if (type == "Delete") {
            context.delete_self();
        } else if (type == "Ask") {
            return the_client->actor(context.type(), "other").ask<void>(Get{});
        } else if (type == "Exit") {
            std::_Exit(9);
        } else if (type == "Hang") {
            for (;;) std::this_thread::sleep_for(1h);
        } else {
            throw std::runtime_error("RuntimeError: boom");
        }
        return {};
    }
};

struct Newer {
    using Handles = dlog::Messages<Get>;
    static constexpr int kVersion = 2;

    std::int64_t cents = 0;

    static void upgrade(int /*version*/, Json& fields) {
        fields.set("cents", Json::from(fields["balance"].as<int>().value() * 100).value());
    }
    std::int64_t on(const Get&) const { return cents; }
};

struct Point {
    double x;
    std::optional<std::string> label;
};

/// The state is also the message that replaces it.
struct Values {
    using Handles = dlog::Messages<Values, Get>;

    bool flag = false;
    std::int64_t count = 0;
    double ratio = 0;
    std::string text = {};
    std::optional<std::int64_t> maybe = {};
    std::chrono::sys_time<std::chrono::microseconds> at = {};
    std::vector<Point> points = {};
    std::map<std::string, std::int64_t> totals = {};
    Json anything = {};

    void on(const Values& values) { *this = values; }
    Values on(const Get&) const { return *this; }
};

struct Balance {};
struct Transfer {
    std::int64_t amount;
    std::string to;
};
struct Credit {
    std::int64_t amount;
};

/// It behaves like the class of bank/host.py.
struct Bank {
    using Handles = dlog::Messages<Balance, Transfer, Credit>;
    static constexpr dlog::Supervision kSupervision{.attempts = 100, .timeout = 1h};

    std::int64_t balance = 1'000'000;
    std::int64_t changes = 0;

    Bank on(const Balance&) const { return *this; }
    dlog::ActorReply<Bank> on(const Transfer& transfer, ActorContext& context) {
        balance -= transfer.amount;
        ++changes;
        context.tell("bank", transfer.to, Credit{transfer.amount});
        if (balance < 0) return dlog::reject("insufficient funds");
        return *this;
    }
    void on(const Credit& credit) {
        if (credit.amount % 32 == 0) std::this_thread::sleep_for(200ms);
        balance += credit.amount;
        ++changes;
    }
};

int fail(const dlog::Error& error) {
    std::cout << error.text.view() << std::endl;
    return 1;
}

dlog::Result<dlog::ActorHost> start(std::string_view actor, const char* type, const Json& given) {
    dlog::HostOptions options;
    options.partitions = given["partitions"].as<int>().value_or(0);
    options.host_id = given["host_id"].as<std::string>().value_or("");
    options.session_timeout = 1s * given["session_timeout"].as<int>().value_or(6);
    if (actor == "Newer") return the_client->host<Newer>(type, options);
    if (actor == "Values") return the_client->host<Values>(type, options);
    if (actor == "Bank") return the_client->host<Bank>(type, options);
    dlog::Supervision policy = Account::kSupervision;
    policy.strategy = dlog::RestartStrategy(given["strategy"].as<std::uint8_t>().value_or(0));
    policy.attempts = given["attempts"].as<int>().value_or(policy.attempts);
    policy.timeout = 1s * given["timeout"].as<int>().value_or(3600);
    return the_client->host(type, dlog::ActorDefinition<Account>().supervise(policy), options);
}

int host(const char* actor, const char* type, const char* options) {
    auto host = start(actor, type, Json::parse(options).value());
    if (!host) return fail(host.error());
    std::cout << "ready" << std::endl;
    std::thread([copy = *host]() mutable {
        std::cin.get();
        copy.close();
    }).detach();
    const dlog::Result<void> ended = host->wait();
    host->close();
    return ended ? 0 : fail(ended.error());
}

struct Call {
    std::string method;
    std::string type;
    std::string key;
    dlog::ActorMessage message;
    std::optional<std::int64_t> timeout_ms;
    std::optional<std::int64_t> max_lag;
    std::optional<std::string> reply_to;
};

template <class T>
dlog::Result<Json> as_json(const dlog::Result<T>& result) {
    return result ? Json::from(*result) : std::unexpected(result.error());
}

dlog::Result<Json> perform(const Call& call) {
    const dlog::ActorRef actor = the_client->actor(
        call.type, call.key,
        {.max_lag = call.max_lag.value_or(0), .reply_to = call.reply_to.value_or("")});
    std::optional<dlog::TimeSpan> timeout;
    if (call.timeout_ms) timeout = dlog::TimeSpan::milliseconds(*call.timeout_ms);
    if (call.method == "ask") return actor.ask(call.message, timeout);
    if (call.method == "ask_text") return as_json(actor.ask<std::string>(call.message, timeout));
    if (call.method == "tell") {
        const dlog::Result<void> told = actor.tell(call.message, timeout);
        return told ? dlog::Result<Json>() : std::unexpected(told.error());
    }
    std::vector<dlog::PendingReply> pending;
    for (int i = 0; i < 50; ++i) pending.push_back(actor.request(call.message, timeout));
    std::vector<std::int64_t> replies;
    for (const auto& each : pending) replies.push_back(each.get<std::int64_t>().value_or(-1));
    return Json::from(replies);
}

struct Failure {
    std::string kind;
    std::string text;
    bool is_unknown;
};

int call() {
    using enum dlog::ErrorKind;
    std::map<dlog::ErrorKind, std::string> kinds = {
        {kRejected, "rejected"},      {kDeadLetter, "dead letter"}, {kMailboxFull, "full"},
        {kBadRequest, "bad request"}, {kBadResponse, "misfit"},     {kTimedOut, "timed out"}};
    for (std::string line; std::getline(std::cin, line);) {
        dlog::Result<Json> result = perform(Json::parse(line).value().as<Call>().value());
        if (!result) {
            const dlog::Error error = result.error();
            result = Json::from(Failure{kinds[error.kind], error.text.c_str(), error.is_unknown});
        }
        std::cout << result->text() << std::endl;
    }
    return 0;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc > 1 && argv[1] == std::string_view("patterns")) return patterns_main(argc, argv);
    if (argc != 3 && argc != 6) return 2;
    dlog::ClientOptions options;
    options.request_timeout = 120s;
    if (const char* file = std::getenv("ACTORS_TOKEN_FILE"))
        options.security.sasl_token_file = file;
    auto client = dlog::Client::connect(argv[2], options);
    if (!client) return fail(client.error());
    the_client = &*client;
    return argc == 3 ? call() : host(argv[3], argv[4], argv[5]);
}
