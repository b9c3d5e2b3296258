#include <algorithm>
#include <cerrno>
#include <cstring>
#include <expected>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "client/admin/admin.h"
#include "client/producer/single_record.h"
#include "client/proofs.h"
#include "integrity/sealing/sealed_value.h"
#include "merkle/receipt.h"
#include "proofs/cli/handlers.h"
#include "proofs/cli/trust.h"

namespace dlog::cli {

namespace {

struct RecordPosition {
    std::string topic;
    std::int32_t partition = 0;
    Offset offset;
};

template <class Number>
bool read_number(std::string_view text, Number& number) {
    return parse_into(text, number) && number >= 0;
}

/// Parses TOPIC:PARTITION@OFFSET. The partition defaults to 0.
std::optional<RecordPosition> parse_position(std::string_view text) {
    const std::size_t at = text.rfind('@');
    if (at == std::string_view::npos) return std::nullopt;
    RecordPosition place;
    if (!read_number(text.substr(at + 1), place.offset.value)) return std::nullopt;
    const std::string_view log = text.substr(0, at);
    const std::size_t colon = log.rfind(':');
    place.topic = log.substr(0, colon);
    if (colon != std::string_view::npos && !read_number(log.substr(colon + 1), place.partition)) {
        return std::nullopt;
    }
    if (place.topic.empty()) return std::nullopt;
    return place;
}

std::expected<merkle::Hash, std::string> hash_file(const std::string& path) {
    DLOG_TRY_ASSIGN(std::ifstream file, open_file(path));
    merkle::Blake3 hash;
    std::vector<char> piece(1 << 20);
    do {
        file.read(piece.data(), static_cast<std::streamsize>(piece.size()));
        hash.update(as_bytes({piece.data(), static_cast<std::size_t>(file.gcount())}));
    } while (file);
    if (file.bad()) return cannot_read(path);
    return hash.finish();
}

/// Writes the receipt to `path`, or to standard output if `path` is empty.
int write_receipt(const std::string& path, const std::string& receipt) {
    if (path.empty()) return write_out(receipt) ? kOk : kFailed;
    std::ofstream file(path, std::ios::binary | std::ios::trunc);
    file << receipt;
    file.close();
    if (file) return kOk;
    return tell(kFailed, "cannot write " + printable(path) + ": " + std::strerror(errno));
}

port::Task<int> fetch_receipt(Session& session, RecordPosition place, std::string output) {
    const auto receipt = co_await client::prove_record(
        session.cluster, place.topic, place.partition, place.offset, session.deadline());
    if (!receipt) co_return tell(receipt.error());
    co_return write_receipt(output, *receipt);
}

/// Creates the notary topic if it does not exist. Rejects an existing topic without verification.
port::Task<client::Result<void>> prepare_notary(Session& session, std::string topic) {
    DLOG_CO_TRY_ASSIGN(const bool is_new,
                       co_await client::make_notary(session.cluster, topic, session.deadline()));
    if (is_new) co_return {};
    DLOG_CO_TRY_ASSIGN(
        const auto settings,
        co_await client::describe_settings(
            session.cluster, {.kind = client::ConfigTarget::Kind::kTopic, .name = topic},
            session.deadline()));
    const auto is_verified = [](const client::Setting& setting) {
        return setting.name == "verification" && setting.value == "true";
    };
    if (std::ranges::any_of(settings, is_verified)) co_return {};
    co_return client::refused("the topic " + topic + " was not created with verification=true");
}

/// A file hash to be notarized.
struct FileHash {
    std::string topic;
    std::string name;  ///< never sent to the cluster
    merkle::Hash hash{};
    std::string output;
};

port::Task<int> write_file_hash(Session& session, FileHash file_hash) {
    if (const auto made = co_await prepare_notary(session, file_hash.topic); !made) {
        co_return tell(made.error());
    }
    const auto written = co_await client::write_single(
        session.cluster, {.delivery_timeout = session.timeout},
        {.topic = file_hash.topic, .value = ByteView(file_hash.hash)});
    if (!written) co_return tell(written.error());
    const std::string place = file_hash.topic + ":" + std::to_string(written->partition) + "@" +
                              std::to_string(written->offset.value);
    const int exit_code = co_await fetch_receipt(
        session, {file_hash.topic, written->partition, written->offset}, file_hash.output);
    if (exit_code != kOk) {
        co_return tell(exit_code,
                       "the hash was written: run `dlog prove " + place + "` to get its receipt");
    }
    static_cast<void>(write_out("The receipt is in " + printable(file_hash.output) + ": " +
                                printable(file_hash.name) + " is " + place + ".\n"));
    co_return kOk;
}

/// Whether the record's value is the file's hash or the file's contents.
bool is_about(const merkle::RecordFields& record, const merkle::Hash& hash) {
    return record.value &&
           (merkle::blake3(*record.value) == hash || std::ranges::equal(*record.value, hash));
}

/// Returns a line that shows a short printable value, or notes that the value is encrypted.
/// Otherwise returns an empty string.
std::string shown_value(const merkle::RecordFields& record) {
    constexpr std::size_t kShownMax = 1000;
    if (const auto sealed = sealing::read_sealed_value(record.value.value_or(ByteView()))) {
        return "Its value is encrypted: the receipt proves the " +
               std::to_string(record.value->size()) + " bytes that the log holds.\n";
    }
    const std::string_view value = as_text(record.value.value_or(ByteView()));
    const bool is_text = !value.empty() && value.size() <= kShownMax && printable(value) == value;
    return is_text ? "Its value: " + std::string(value) + "\n" : std::string();
}

}  // namespace

int prove(const Invocation& invocation) {
    auto place = parse_position(invocation.arguments.front());
    if (!place) {
        return tell(kUsage, "specify the record as TOPIC:PARTITION@OFFSET, as in orders:3@1042");
    }
    return run_session(invocation, [&](Session& session) {
        return fetch_receipt(session, *std::move(place), invocation.option("output"));
    });
}

int notarize(const Invocation& invocation) {
    const std::string& path = invocation.arguments.front();
    const auto hash = hash_file(path);
    if (!hash) return tell(kFailed, hash.error());
    std::string output = invocation.option("output");
    if (output.empty()) {
        output = path + ".receipt";
        if (std::filesystem::exists(output)) {
            return tell(kUsage, printable(output) +
                                    " already exists\n  use --output to name another file, or to "
                                    "overwrite this one");
        }
    }
    std::error_code error;  // The output file may not exist yet.
    if (std::filesystem::equivalent(path, output, error)) {
        return tell(kUsage, "the receipt would replace " + printable(path) +
                                " itself: use --output to name another file");
    }
    FileHash file_hash{.topic = invocation.option("topic"),
                       .name = path.substr(path.rfind('/') + 1),
                       .hash = *hash,
                       .output = std::move(output)};
    return run_session(invocation, [&](Session& session) {
        return write_file_hash(session, std::move(file_hash));
    });
}

int verify(const Invocation& invocation) {
    const auto text = read_text(invocation.arguments.front());
    if (!text) return tell(kFailed, text.error());
    const auto receipt = merkle::parse_receipt(*text);
    if (!receipt) return tell(kFailed, receipt.error().reason);
    const auto trust = trust_of(invocation);
    if (!trust) return tell(kUsage, trust.error());
    const bool has_file = invocation.arguments.size() > 1;
    const std::string path = has_file ? invocation.arguments[1] : std::string();
    auto proven = merkle::verify_receipt(*receipt, *trust);
    std::string value;
    if (!proven && has_file && proven.error().fault == merkle::Fault::kMalformed) {
        // A receipt may omit a large value. The file then supplies it.
        auto bytes = read_text(path);
        if (!bytes) return tell(kFailed, bytes.error());
        value = *std::move(bytes);
        proven = merkle::verify_receipt(*receipt, *trust, as_bytes(value));
    }
    if (!proven) return tell(kFailed, "NOT proven: " + proven.error().reason);
    if (has_file) {
        const auto hash = hash_file(path);
        if (!hash) return tell(kFailed, hash.error());
        if (!is_about(proven->content.record, *hash)) {
            return tell(kFailed, "NOT proven: the receipt does not match " + printable(path));
        }
    }
    const std::string said = "Proven: " + merkle::describe(*proven) + ".\n" +
                             (trust->ml_dsa.empty() ? "" : "Its ML-DSA-87 signature is valid.\n") +
                             (has_file ? "" : shown_value(proven->content.record));
    return write_out(said) ? kOk : kFailed;
}

}  // namespace dlog::cli
