// `dlog federation status`, `dlog federation prove`, and the verification of its receipts.
#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/parse_number.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "cli/table.h"
#include "federation/chain/receipt.h"
#include "federation/cli/federator/archive.h"
#include "federation/cli/handlers.h"
#include "federation/cli/identity_files.h"
#include "files/new_file.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

using StatusJson = nlohmann::ordered_json;

/// A member reports every second.
constexpr std::int64_t kReportAgeMsMax = 10'000;

std::string cell_of(const StatusJson& value) {
    if (value.is_string()) return value;
    if (value.is_boolean()) return value ? "yes" : "no";
    if (!value.is_object()) return value.is_null() ? "-" : value.dump();
    const auto entry_text = [](const auto& entry) {
        return entry.key() + '=' + cell_of(entry.value());
    };
    return joined(value.items(), " ", entry_text);
}

/// A table of the objects' fields, after an empty line. Empty if there are no objects.
std::string section(const StatusJson& objects, const std::string& subject,
                    std::vector<std::string> fields) {
    if (objects.empty()) return {};
    std::vector<std::vector<std::string>> rows = {fields};
    rows[0][0] = subject;
    for (std::string& title : rows[0]) std::ranges::replace(title, '_', ' ');
    for (const StatusJson& object : objects) {
        std::vector<std::string>& row = rows.emplace_back();
        for (const std::string& field : fields) row.push_back(cell_of(object.at(field)));
    }
    return '\n' + table_text(std::move(rows));
}

std::string federation_text(const StatusJson& status) {
    const auto cell = [&](const char* field) { return printable(cell_of(status.at(field))); };
    std::vector<std::string> columns = {"name",           "power",         "connected",
                                        "in_last_commit", "outbox_offset", "balance"};
    if (status.at("consensus") == "stake") columns.insert(columns.end(), {"bonded", "unbonding"});
    columns.emplace_back("address");
    return table_text({{"federation", cell("federation")},
                       {"consensus", cell("consensus")},
                       {"rule", status.at("settings").value("rule", "-")},
                       {"process",
                        (status.at("member").is_null() ? "observer" : "member " + cell("member")) +
                            ", " + cell("state")},
                       {"height", cell("height") + " at " + cell("block_time")},
                       {"block hash", cell("block_hash")},
                       {"end offset", cell("end_offset")}}) +
           section(status.at("members"), "member", std::move(columns)) +
           section(status.at("proposals"), "proposal",
                   {"id", "proposer", "support", "effective", "votes", "changes"}) +
           section(status.at("evidence"), "evidence against",
                   {"member", "height", "round", "type", "slashed"});
}

port::Task<int> show_federation(Session& session, std::string topic, bool is_json) {
    federator::Archive archive(session.cluster, {topic});
    const auto text = co_await archive.status();
    if (!text && text.error().code == protocol::ErrorCode::kUnknownTopicOrPartition) {
        co_return tell(kFailed, "this cluster has no federated topic " + printable(topic) +
                                    "\n  `dlog federation run` creates it");
    }
    if (!text) co_return tell(text.error());
    try {
        const auto status = StatusJson::parse(*text);
        int exit_code = write_out(is_json ? *text + '\n' : federation_text(status)) ? kOk : kFailed;
        for (const StatusJson& problem : status.at("problems"))
            exit_code = tell(kFailed, cell_of(problem));
        const std::string reported = status.at("reported");
        if (session.ports.clock.wall_now().ms - parse_rfc3339(reported).value_or(0) >
            kReportAgeMsMax) {
            exit_code = tell(
                kFailed, "this report is from " + reported + ": is `dlog federation run` running?");
        }
        co_return exit_code;
    } catch (const StatusJson::exception& error) {
        co_return tell(kFailed, "the status is malformed: " + std::string(error.what()));
    }
}

port::Task<int> write_federated_receipt(Session& session, std::string topic, Offset offset,
                                        std::string path) {
    federator::Archive archive(session.cluster, {std::move(topic)});
    const auto receipt = co_await archive.prove(offset);
    if (!receipt) co_return tell(receipt.error());
    std::error_code error;
    if (std::filesystem::exists(path, error) &&
        !read_text(path).value_or("").starts_with(chain::kReceiptFirstLine)) {
        co_return tell(kFailed, path + " exists, and is not a receipt");
    }
    if (path.empty()) co_return write_out(receipt->to_text()) ? kOk : kFailed;
    const auto written = files::replace_file(path, receipt->to_text());
    co_return written ? kOk : tell(kFailed, written.error());
}

std::string proven_text(const chain::ProvenRecord& proven, const cometbft::Header& header,
                        const chain::Charter& genesis) {
    constexpr std::size_t kShownBytesMax = 1000;
    const merkle::RecordFields& record = proven.content.record;
    std::string text = "Proven: the record at offset " + std::to_string(record.offset.value) +
                       " of " + genesis.topic + " is in block " + std::to_string(header.height) +
                       " of " + utc_text(Timestamp{header.time_ms}) + ", signed by " +
                       std::to_string(proven.power) + " of " + std::to_string(proven.total_power) +
                       " voting power.\n";
    for (const auto& [name, bytes] :
         {std::pair("key", record.key), std::pair("value", record.value)}) {
        if (!bytes) continue;
        text += "Its " + std::string(name) +
                (bytes->size() > kShownBytesMax ? " has " + plural(bytes->size(), "byte")
                                                : ": " + printable(as_text(*bytes))) +
                '\n';
    }
    return text;
}

}  // namespace

int federation_status(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return show_federation(session, invocation.arguments.front(), invocation.is_on("json"));
    });
}

int federation_prove(const Invocation& invocation) {
    const std::string& position = invocation.arguments.front();
    const std::size_t at = position.rfind('@');
    const auto offset =
        at == position.npos ? std::nullopt : parse_as<std::int64_t>(position.substr(at + 1));
    if (offset < 0 || at == 0)
        return tell(kUsage, "specify the record as TOPIC@OFFSET, as in trades@1042");
    return run_session(invocation, [&](Session& session) {
        return write_federated_receipt(session, position.substr(0, at), Offset(*offset),
                                       invocation.option("output"));
    });
}

int verify_federated(const Invocation& invocation) {
    const auto genesis = read_genesis(invocation.option("genesis"));
    const auto state = genesis ? chain::genesis_state(*genesis) : unexpected(genesis.error());
    if (!state) return tell(kUsage, state.error());
    const auto text = read_text(invocation.arguments.front());
    const auto receipt = text ? chain::Receipt::parse(*text) : unexpected(text.error());
    if (!receipt) return tell(kFailed, receipt.error());
    const auto proven = chain::verify_receipt(*receipt, *state);
    if (!proven) return tell(kFailed, "NOT proven: " + printable(proven.error()));
    if (invocation.arguments.size() > 1) {
        const auto file = read_text(invocation.arguments[1]);
        if (!file) return tell(kFailed, file.error());
        const std::optional<ByteView>& value = proven->content.record.value;
        if (!value || (as_text(*value) != *file &&
                       !std::ranges::equal(*value, merkle::blake3(as_bytes(*file))))) {
            return tell(kFailed, "NOT proven: the receipt does not match " +
                                     printable(invocation.arguments[1]));
        }
    }
    return write_out(proven_text(*proven, receipt->blocks.back().header, **genesis)) ? kOk
                                                                                     : kFailed;
}

}  // namespace dlog::cli
