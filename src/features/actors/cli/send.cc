// The commands that write to a mailbox: `actor ask`, `tell`, `restart`, `stop` and `replay`.
#include <string>

#include "actors/caller.h"
#include "actors/cli/handlers.h"
#include "actors/describe.h"
#include "actors/replay.h"
#include "actors/topics.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"

namespace dlog::cli {

namespace {

port::Task<void> warn_without_actor_hosts(Session& session, std::string type) {
    // A caller may lack the privilege to describe the group, which is no reason to fail.
    const auto hosts = co_await actors::count_hosts(session.cluster, type);
    if (hosts && *hosts == 0)
        tell(kOk, "no host of " + printable(type) + " is running; messages wait until one starts");
}

int tell_actor_error(const actors::CallError& error, const std::string& type) {
    using enum actors::CallError::Delivery;
    if (error.delivery == kNotSent) return tell(error.cause);
    if (error.delivery == kUnknown) {
        const int exit_code = tell(error.cause);
        return tell(exit_code, "the outcome is unknown: the message may be in the mailbox");
    }
    const bool is_late = error.cause.kind == client::ErrorKind::kTimedOut;
    return tell(is_late ? kFailed : tell(error.cause),
                std::string(is_late ? "no reply within --timeout-ms, so " : "") +
                    "the outcome is unknown\n  the request is in the mailbox, and sending it again "
                    "would repeat it\n  `dlog actor describe " +
                    printable(type) + "` shows the hosts and their lag");
}

port::Task<int> ask_actor(Session& session, actors::Message message, bool is_json) {
    // The warning comes before the wait, but only for a type that exists.
    const auto shards = co_await actors::count_shards(session.cluster, message.type);
    if (!shards) co_return tell(shards.error());
    co_await warn_without_actor_hosts(session, message.type);
    const auto reply = co_await actors::ask(session.cluster, message);
    if (!reply) co_return tell_actor_error(reply.error(), message.type);
    if (is_json || reply->result)
        static_cast<void>(write_out((is_json ? reply->json : *reply->result) + '\n'));
    if (reply->result) co_return kOk;
    std::string text = printable(reply->error_code + ": " + reply->error_message);
    if (reply->error_code != "rejected") {
        text += "\n  the message is a dead letter; after a fix, run `dlog actor replay " +
                printable(message.type) + '`';
    }
    co_return tell(kFailed, text);
}

port::Task<int> tell_actor(Session& session, actors::Message message, std::string name) {
    const auto sent = co_await actors::tell(session.cluster, message);
    if (!sent) co_return tell_actor_error(sent.error(), message.type);
    static_cast<void>(
        write_out(printable("sent " + name + " to " + message.type + '/' + message.key) + '\n'));
    co_await warn_without_actor_hosts(session, message.type);
    co_return kOk;
}

int run_actor_call(const Invocation& invocation, const std::string& name, const std::string& body,
                   bool is_request) {
    const std::string& key = invocation.arguments.at(1);
    if (const auto valid = actors::check_key(key); !valid) return tell(kUsage, valid.error());
    const auto value = actors::message_value(name, body);
    if (!value) return tell(kUsage, value.error() + "\n  for example: Pay '{\"amount\":30}'");
    actors::Message message{.type = invocation.arguments.at(0), .key = key, .value = *value};
    if (is_request && invocation.is_given("reply-to")) {
        message.reply_to = invocation.option("reply-to");
        const std::string prefix = message.type + actors::kRepliesSuffix + '.';
        if (!(message.reply_to + '.').starts_with(prefix))
            return tell(kUsage, "--reply-to must start with " + printable(prefix));
    }
    return run_session(invocation, [&](Session& session) {
        return is_request ? ask_actor(session, message, invocation.is_on("json"))
                          : tell_actor(session, message, name);
    });
}

int run_actor_message(const Invocation& invocation, bool is_request) {
    const std::vector<std::string>& words = invocation.arguments;
    const std::string& name = words.at(2);
    if (name.starts_with('$'))
        return tell(kUsage, "$ marks system messages; use `dlog actor restart` or `stop`");
    if (name.empty() || name.starts_with('{') || !is_utf8(name))
        return tell(kUsage, "give the message's type, then its body: Pay '{\"amount\":30}'");
    return run_actor_call(invocation, name, words.size() > 3 ? words[3] : "{}", is_request);
}

int run_actor_signal(const Invocation& invocation, const std::string& name) {
    const std::string body = json_object({{"error", json_string(invocation.option("reason"))}});
    return run_actor_call(invocation, name, body, false);
}

port::Task<int> replay_dead_letters(Session& session, std::string type, bool is_json) {
    const auto replayed = co_await actors::replay(session.cluster, type);
    if (!replayed) co_return tell(replayed.error());
    const std::string text =
        is_json ? replayed->json() : "replayed " + plural(replayed->count, "dead letter");
    static_cast<void>(write_out(text + '\n'));
    if (replayed->left > 0) {
        std::string left = "left " + plural(replayed->left, "dead letter") + " at the end of " +
                           printable(type) + actors::kDeadSuffix;
        for (const std::string& reason : replayed->reasons) left += "\n  " + printable(reason);
        tell(kFailed, left +
                          "\n  for one that is too large, raise the mailbox's "
                          "max.message.bytes, and replay again");
    }
    if (replayed->error) {
        co_return tell(tell(*replayed->error),
                       "the replay is incomplete, and the outcome of its last transaction may be "
                       "unknown\n  run it again: it continues after the last commit");
    }
    if (replayed->count > 0) co_await warn_without_actor_hosts(session, type);
    co_return replayed->left > 0 ? kFailed : kOk;
}

}  // namespace

int actor_ask(const Invocation& invocation) {
    return run_actor_message(invocation, true);
}

int actor_tell(const Invocation& invocation) {
    return run_actor_message(invocation, false);
}

int actor_restart(const Invocation& invocation) {
    return run_actor_signal(invocation, "$Restart");
}

int actor_stop(const Invocation& invocation) {
    return run_actor_signal(invocation, "$Stop");
}

int actor_replay(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return replay_dead_letters(session, invocation.arguments.at(0), invocation.is_on("json"));
    });
}

}  // namespace dlog::cli
