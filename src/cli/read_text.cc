#include "cli/read_text.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <iterator>
#include <system_error>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "cli/parse.h"

namespace dlog::cli {

std::string file_error(std::string_view action, const std::string& path) {
    return "cannot " + std::string(action) + " " + path + ": " + std::strerror(errno);
}

std::unexpected<std::string> cannot_read(const std::string& path) {
    return unexpected("cannot read " + printable(path) + ": " + std::strerror(errno));
}

std::expected<std::ifstream, std::string> open_file(const std::string& path) {
    // Opening a directory as a file succeeds, but reading it fails.
    std::error_code error;
    if (std::filesystem::is_directory(path, error)) {
        return unexpected(printable(path) + " is a directory");
    }
    std::ifstream file(path, std::ios::binary);
    if (!file) return cannot_read(path);
    return file;
}

std::expected<std::string, std::string> read_text(const std::string& path) {
    DLOG_TRY_ASSIGN(std::ifstream file, open_file(path));
    return std::string{std::istreambuf_iterator<char>(file), {}};
}

std::expected<std::vector<std::string>, std::string> texts_of(const Invocation& invocation,
                                                              bool reads_input) {
    std::vector<std::string> texts = invocation.all("command");
    std::vector<std::string> files = invocation.all("file");
    if (texts.empty() && files.empty() && reads_input) files.emplace_back("/dev/stdin");
    for (const std::string& name : files) {
        DLOG_TRY_ASSIGN(std::string text, read_text(name));
        texts.push_back(std::move(text));
    }
    return texts;
}

}  // namespace dlog::cli
