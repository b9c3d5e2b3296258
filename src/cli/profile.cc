#include "cli/profile.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <vector>

#include "base/ascii.h"
#include "base/json.h"
#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/login.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "cli/table.h"
#include "cli/target.h"
#include "client/cluster.h"
#include "client/security.h"

namespace dlog::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view kEnding = ".conf";
constexpr std::size_t kNameBytesMax = 64;

std::expected<std::string, std::string> profile_dir() {
    const char* const configured = std::getenv("XDG_CONFIG_HOME");
    if (configured != nullptr && *configured == '/') return configured + std::string("/dlog");
    const char* const home = std::getenv("HOME");
    if (home == nullptr || *home == '\0') {
        return unexpected("cannot locate profiles: HOME is not set");
    }
    return home + std::string("/.config/dlog");
}

bool is_name_letter(char c) {
    return is_alphanumeric(c) || c == '-' || c == '_' || c == '.';
}

std::string_view trimmed(std::string_view text) {
    while (text.starts_with(' ') || text.starts_with('\t')) text.remove_prefix(1);
    while (text.ends_with(' ') || text.ends_with('\t') || text.ends_with('\r')) {
        text.remove_suffix(1);
    }
    return text;
}

std::string value_of(const Settings& settings, const std::string& name) {
    const auto found = settings.find(name);
    return found == settings.end() ? "" : found->second;
}

/// Makes a path absolute, so that it stays valid in any working directory.
std::string absolute(const std::string& path) {
    return fs::absolute(path).lexically_normal();
}

/// Maps the file options of `profile add` to their settings.
constexpr std::pair<std::string_view, std::string_view> kFileOptions[] = {
    {"password-file", "sasl.password.file"},
    {"token-file", "sasl.token.file"},
    {"ca", "ssl.ca.location"},
    {"certificate", "ssl.certificate.location"},
    {"key", "ssl.key.location"},
};

}  // namespace

std::expected<std::string, std::string> profile_path(std::string_view name) {
    const bool is_name = !name.empty() && name.size() <= kNameBytesMax && name[0] != '.' &&
                         std::ranges::all_of(name, is_name_letter);
    if (!is_name) {
        return unexpected("\"" + std::string(name) +
                          "\" is not a valid profile name: use letters, digits, '-', '_' and '.'");
    }
    DLOG_TRY_ASSIGN(const std::string dir, profile_dir());
    return dir + "/" + std::string(name) + std::string(kEnding);
}

std::expected<Settings, std::string> read_profile(std::string_view name) {
    DLOG_TRY_ASSIGN(const std::string path, profile_path(name));
    std::ifstream file(path);
    if (!file) {
        return unexpected("there is no profile " + std::string(name) +
                          "\n  see `dlog profile list`, or create it with `dlog profile add`");
    }
    Settings settings;
    int number = 0;
    for (std::string line; std::getline(file, line);) {
        ++number;
        const std::string_view text = trimmed(line);
        if (text.empty() || text.starts_with('#')) continue;
        const std::size_t equals = text.find('=');
        if (equals == text.npos) {
            return unexpected("line " + std::to_string(number) + " of " + path +
                              " is not NAME=VALUE");
        }
        // A password may have leading or trailing whitespace, so it is not trimmed.
        const std::size_t value_begin = line.find('=') + 1;
        const std::string setting(trimmed(text.substr(0, equals)));
        settings[setting] = setting == "sasl.password" ? line.substr(value_begin)
                                                       : trimmed(text.substr(equals + 1));
    }
    return settings;
}

std::expected<void, std::string> write_profile(std::string_view name, const Settings& settings) {
    DLOG_TRY_ASSIGN(const std::string path, profile_path(name));
    std::string text;
    for (const auto& [setting, value] : settings) {
        if (value.contains('\n')) return unexpected(setting + " contains a newline");
        text += setting + "=" + value + "\n";
    }
    return write_private_file(path, text);
}

std::expected<void, std::string> write_private_file(const std::string& path,
                                                    const std::string& text) {
    std::error_code error;
    fs::create_directories(fs::path(path).parent_path(), error);
    const std::string draft = path + ".new";
    ::unlink(draft.c_str());
    const int file = ::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0) return unexpected(file_error("write", draft));
    const bool is_written =
        ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
        ::fsync(file) == 0;
    ::close(file);
    if (!is_written || ::rename(draft.c_str(), path.c_str()) != 0) {
        std::string problem = file_error("write", path);
        ::unlink(draft.c_str());
        return unexpected(std::move(problem));
    }
    return {};
}

int profile_add(const Invocation& invocation) {
    const std::string& name = invocation.arguments.front();
    if (const auto path = profile_path(name); !path) return tell(kUsage, path.error());
    Settings settings;
    if (const auto given = add_given_settings(invocation, settings); !given) {
        return tell(kUsage, given.error());
    }
    for (const auto& [option, setting] : kFileOptions) {
        const std::string path = invocation.option(option);
        if (!path.empty()) settings[std::string(setting)] = absolute(path);
    }
    if (const std::string user = invocation.option("user"); !user.empty()) {
        settings["sasl.username"] = user;
    }
    if (const auto secret = add_password(settings); !secret) return tell(kUsage, secret.error());
    if (invocation.is_on("tls") && !settings.contains("security.protocol")) {
        const bool signs_in = settings.lower_bound("sasl.") != settings.lower_bound("sasl/");
        settings["security.protocol"] = signs_in ? "sasl_ssl" : "ssl";
    }
    if (const auto security = client::parse_security(settings); !security) {
        return tell(kUsage, security.error());
    }
    const std::string bootstrap = bootstrap_without_profile(invocation);
    if (const auto endpoints = client::parse_bootstrap(bootstrap); !endpoints) {
        return tell(kUsage, "--" + endpoints.error());
    }
    settings["bootstrap.servers"] = bootstrap;
    if (const auto written = write_profile(name, settings); !written) {
        return tell(kFailed, written.error());
    }
    return write_out("saved " + name + ": `dlog topic list --profile " + name + "`\n") ? kOk
                                                                                       : kFailed;
}

int profile_list(const Invocation& invocation) {
    const auto dir = profile_dir();
    if (!dir) return tell(kFailed, dir.error());
    std::vector<std::string> names;
    std::error_code error;
    for (const auto& entry : fs::directory_iterator(*dir, error)) {
        const std::string file = entry.path().filename();
        if (!file.ends_with(kEnding)) continue;
        names.push_back(file.substr(0, file.size() - kEnding.size()));
    }
    std::ranges::sort(names);
    std::vector<std::vector<std::string>> rows = {{"PROFILE", "BOOTSTRAP", "USER"}};
    std::vector<std::string> values;
    int exit_code = kOk;
    for (const std::string& name : names) {
        const auto settings = read_profile(name);
        if (!settings) {
            exit_code = tell(kFailed, settings.error());
            continue;
        }
        const std::string bootstrap = value_of(*settings, "bootstrap.servers");
        const std::string user = value_of(*settings, "sasl.username");
        values.push_back(json_object({{"name", json_string(name)},
                                      {"bootstrap", json_string(bootstrap)},
                                      {"user", user.empty() ? "null" : json_string(user)}}));
        rows.push_back({name, bootstrap, user.empty() ? "-" : user});
    }
    const std::string text =
        invocation.is_on("json") ? json_array(values) + '\n' : table_text(std::move(rows));
    return write_out(text) ? exit_code : kFailed;
}

int profile_remove(const Invocation& invocation) {
    const std::string& name = invocation.arguments.front();
    const auto path = profile_path(name);
    if (!path) return tell(kUsage, path.error());
    remove_login(*path);
    if (::unlink(path->c_str()) != 0) {
        return tell(kFailed,
                    errno == ENOENT ? "there is no profile " + name : file_error("remove", *path));
    }
    return write_out("removed " + name + "\n") ? kOk : kFailed;
}

}  // namespace dlog::cli
