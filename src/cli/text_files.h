/// The encoding of text files that commands import.
#pragma once

#include <string_view>

namespace dlog::cli {

/// Some programs, such as Excel, begin a file with these bytes. They are not part of the text.
inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
inline constexpr std::string_view kInvalidUtf8 =
    "invalid UTF-8: convert the file, for example with iconv -f latin1 -t utf8";

}  // namespace dlog::cli
