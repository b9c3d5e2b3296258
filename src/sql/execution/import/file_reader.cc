#include "import/file_reader.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/text.h"

namespace dlog::duck {
namespace {

using contract::ImportFormat;

constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";
constexpr std::size_t kDetectionBytes = 4096;

/// Rejects the files that are often mistaken for text.
void expect_text_file(const UploadedFile& file, std::string_view head) {
    if (head.starts_with("\xFF\xFE") || head.starts_with("\xFE\xFF"))
        file.fail("the file is in UTF-16, not in UTF-8",
                  "Convert it with iconv -f utf-16 -t utf-8.");
    if (head.starts_with("PK\x03\x04"))
        file.fail("the file is a ZIP archive or a spreadsheet",
                  "Unpack the archive, or save the sheet as CSV.");
    if (head.starts_with("\3757zXZ") || (head.starts_with("BZh") && head.contains("1AY&SY")))
        file.fail("the file is compressed with xz or bzip2", "Decompress it, or use gzip or zstd.");
    if (head.contains('\0'))
        file.fail("the file is neither UTF-8 text nor Parquet or Arrow",
                  "If it is in UTF-16, convert it with iconv -f utf-16le -t utf-8.");
}

ImportFormat detect_import_format(const UploadedFile& file, std::string_view head) {
    std::string name = lower_ascii(file.name);
    if (name.ends_with(".gz") || name.ends_with(".zst")) name.resize(name.rfind('.'));
    if (name.ends_with(".parquet") || (head.starts_with("PAR1") && !is_utf8(head.substr(0, 512))))
        return ImportFormat::kParquet;
    if (head.starts_with("PAR1") && file.bytes_at(file.size - 4, 4) == "PAR1")
        return ImportFormat::kParquet;
    if (name.ends_with(".arrow") || head.starts_with(std::string_view("ARROW1\0", 7)) ||
        head.starts_with("\xFF\xFF\xFF\xFF"))
        return ImportFormat::kArrow;
    if (name.ends_with(".csv") || name.ends_with(".tsv")) return ImportFormat::kCsv;
    if (head.starts_with(kUtf8Mark)) head.remove_prefix(kUtf8Mark.size());
    const std::size_t first = head.find_first_not_of(" \t\r\n");
    const bool is_json = name.ends_with("json") || name.ends_with(".jsonl") ||
                         (first != head.npos && (head[first] == '{' || head[first] == '['));
    return is_json ? ImportFormat::kJson : ImportFormat::kCsv;
}

}  // namespace

std::unique_ptr<FileReader> open_file_reader(const UploadedFile& file,
                                             const contract::ImportCommand& command) {
    const std::string head = file.bytes_at(0, kDetectionBytes);
    const bool is_detected = command.format == ImportFormat::kAuto;
    const ImportFormat format = is_detected ? detect_import_format(file, head) : command.format;
    if (format != ImportFormat::kJson && !command.path.empty())
        file.fail("a path applies only to JSON");
    if (format == ImportFormat::kParquet) return open_parquet(file);
    if (format == ImportFormat::kArrow) return open_arrow(file);
    if (is_detected) expect_text_file(file, head);
    return format == ImportFormat::kJson ? open_json(file, command) : open_csv(file, command);
}

void expect_modest_schema(const UploadedFile& file, std::size_t number, std::size_t depth,
                          std::size_t group_size) {
    constexpr std::size_t kFieldsMax = 10'000;
    constexpr std::size_t kLevelsMax = 40;
    if (group_size > TypeInference::kColumnsMax)
        file.fail("the file has more than 1600 columns, or members in one STRUCT");
    if (number > kFieldsMax || depth > kLevelsMax)
        file.fail("the file's schema has more than 10000 fields or 40 levels",
                  "Write the nested columns as JSON.");
}

std::vector<std::string> distinct_column_names(std::vector<std::string> names) {
    const std::set<std::string> given(names.begin(), names.end());
    std::set<std::string> used;
    for (std::size_t i = 0; i < names.size(); ++i) {
        const std::string base = names[i].empty() ? "column" + std::to_string(i) : names[i];
        std::string name = base;
        for (int suffix = 1; used.contains(name) || (name != names[i] && given.contains(name));)
            name = base + "_" + std::to_string(suffix++);
        used.insert(names[i] = name);
    }
    return names;
}

TextWindow::TextWindow(const UploadedFile& file) : file_(file) {
    extend("");
    if (rest().starts_with(kUtf8Mark)) at_ = kUtf8Mark.size();
    // Excel for Mac ends lines with a carriage return.
    if (!rest().contains('\n') && rest().contains('\r')) line_end_ = '\r';
}

std::string_view TextWindow::consume(std::size_t count) {
    DLOG_ASSERT(count <= rest().size(), count);
    file_.source->check_cancel();
    const std::string_view bytes = rest().substr(0, count);
    line_ += static_cast<std::uint64_t>(std::ranges::count(bytes, line_end_));
    at_ += count;
    return bytes;
}

bool TextWindow::extend(const char* hint) {
    constexpr std::size_t kReadBytes = std::size_t{1} << 20;
    if (has_whole_rest()) return false;
    if (rest().size() > kRecordBytesMax) fail("a row is larger than 16 MiB", hint);
    bytes_.erase(0, std::exchange(at_, 0));
    const std::size_t kept = bytes_.size();
    const std::size_t count = std::min(kReadBytes, file_.size - read_bytes_);
    bytes_.resize(kept + count);
    file_.read(read_bytes_, count, bytes_.data() + kept);
    read_bytes_ += count;
    return true;
}

void TextWindow::fail(const std::string& message, std::string hint) const {
    file_.fail("line " + std::to_string(line_) + ": " + message, std::move(hint));
}

std::optional<RowFault> encoding_fault(std::string_view text) {
    unsigned char bits = 0;
    for (const char c : text) bits |= static_cast<unsigned char>(c);
    if (bits < 0x80 || is_utf8(text)) return std::nullopt;
    return RowFault{.column = {},
                    .reason = "invalid UTF-8",
                    .hint = "Convert the file, for example with iconv -f latin1 -t utf-8."};
}

}  // namespace dlog::duck
