#include "cli/shell/line_editor.h"

#include <histedit.h>
#include <sys/stat.h>

#include <algorithm>
#include <clocale>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"

namespace dlog::shell {

namespace {

constexpr int kHistoryLines = 1000;

bool is_in_name(char c) {
    return is_name_character(c) || (static_cast<unsigned char>(c) & 0x80U) != 0;
}

std::size_t common_length(const std::vector<std::string>& words) {
    std::size_t length = words.front().size();
    for (const std::string& word : words) {
        const auto end = std::ranges::mismatch(word, words.front()).in1;
        length = std::min(length, static_cast<std::size_t>(end - word.begin()));
    }
    return length;
}

}  // namespace

struct LineEditor::Impl {
    EditLine* editor = nullptr;
    History* history = nullptr;
    std::string history_file;
    Complete complete;
    std::string prompt;
    bool is_interrupted = false;

    static Impl& of(EditLine* editor) {
        void* self = nullptr;
        ::el_get(editor, EL_CLIENTDATA, &self);
        return *static_cast<Impl*>(self);
    }
    static char* show_prompt(EditLine* editor) { return of(editor).prompt.data(); }
    static unsigned char interrupt(EditLine* editor, int /*key*/) {
        of(editor).is_interrupted = true;
        return CC_NEWLINE;
    }
    static unsigned char complete_word(EditLine* editor, int /*key*/) {
        const LineInfo* const line = ::el_line(editor);
        const char* begin = line->cursor;
        while (begin > line->buffer && is_in_name(begin[-1])) --begin;
        const std::string_view word(begin, static_cast<std::size_t>(line->cursor - begin));
        const std::vector<std::string> found = of(editor).complete(word);
        if (found.empty()) return CC_ERROR;
        // Replace the typed prefix too, so that the name gets its actual case.
        const std::string more = found.front().substr(0, common_length(found));
        const bool adds = more.size() > word.size();
        if (adds) {
            ::el_deletestr(editor, static_cast<int>(word.size()));
            ::el_insertstr(editor, (more + (found.size() == 1 ? " " : "")).c_str());
            return CC_REFRESH;
        }
        if (found.size() == 1) return ::el_insertstr(editor, " ") == 0 ? CC_REFRESH : CC_ERROR;
        std::string list = "\n";
        for (const std::string& name : found) list += name + "  ";
        std::fprintf(stdout, "%s\n", list.c_str());
        std::fflush(stdout);
        return CC_REDISPLAY;
    }
};

LineEditor::LineEditor(std::string history_file, Complete complete)
    : impl_(std::make_unique<Impl>()) {
    Impl& self = *impl_;
    std::setlocale(LC_CTYPE, "");
    self.history_file = std::move(history_file);
    self.complete = std::move(complete);
    self.editor = ::el_init("dlog", stdin, stdout, stderr);
    self.history = ::history_init();
    DLOG_ASSERT(self.editor != nullptr && self.history != nullptr);
    HistEvent event{};
    ::history(self.history, &event, H_SETSIZE, kHistoryLines);
    ::history(self.history, &event, H_SETUNIQUE, 1);
    if (!self.history_file.empty()) {
        ::history(self.history, &event, H_LOAD, self.history_file.c_str());
    }
    ::el_set(self.editor, EL_CLIENTDATA, &self);
    ::el_set(self.editor, EL_PROMPT, &Impl::show_prompt);
    ::el_set(self.editor, EL_EDITOR, "emacs");
    ::el_set(self.editor, EL_HIST, ::history, self.history);
    ::el_set(self.editor, EL_ADDFN, "dlog-complete", "completes a name", &Impl::complete_word);
    ::el_set(self.editor, EL_BIND, "^I", "dlog-complete", nullptr);
    // Handle Ctrl-C as a key, because SIGINT would interrupt the rest of the process.
    ::el_set(self.editor, EL_ADDFN, "dlog-interrupt", "discards the line", &Impl::interrupt);
    ::el_set(self.editor, EL_BIND, "^C", "dlog-interrupt", nullptr);
    ::el_set(self.editor, EL_BIND, "^R", "em-inc-search-prev", nullptr);
    ::el_set(self.editor, EL_SETTY, "-d", "-isig", nullptr);
    ::el_source(self.editor, nullptr);
}

LineEditor::~LineEditor() {
    ::history_end(impl_->history);
    ::el_end(impl_->editor);
}

std::optional<LineEditor::Line> LineEditor::read(std::string prompt) {
    Impl& self = *impl_;
    self.prompt = std::move(prompt);
    self.is_interrupted = false;
    int size = 0;
    const char* const text = ::el_gets(self.editor, &size);
    if (self.is_interrupted) {
        std::fputs("^C\n", stdout);
        return Line{.is_interrupted = true};
    }
    if (text == nullptr || size <= 0) return std::nullopt;
    std::string_view line(text, static_cast<std::size_t>(size));
    while (line.ends_with('\n') || line.ends_with('\r')) line.remove_suffix(1);
    return Line{.text = std::string(line)};
}

void LineEditor::remember(const std::string& statement) {
    // Store a multi-line statement as one line, so that it can be edited when recalled.
    std::string line = statement;
    std::ranges::replace(line, '\n', ' ');
    HistEvent event{};
    ::history(impl_->history, &event, H_ENTER, line.c_str());
    if (impl_->history_file.empty()) return;
    std::error_code ignored;
    std::filesystem::create_directories(std::filesystem::path(impl_->history_file).parent_path(),
                                        ignored);
    if (::history(impl_->history, &event, H_SAVE, impl_->history_file.c_str()) >= 0) {
        ::chmod(impl_->history_file.c_str(), 0600);
    }
}

}  // namespace dlog::shell
