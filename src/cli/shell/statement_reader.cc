#include "cli/shell/statement_reader.h"

#include "base/sql_lexer.h"
#include "base/trim.h"

namespace dlog::shell {

void StatementReader::add_line(std::string_view line) {
    text_ += line;
    text_ += '\n';
}

void StatementReader::clear() {
    *this = StatementReader();
}

std::optional<std::string> StatementReader::next() {
    SqlLexer lexer(std::string_view(text_).substr(read_));
    bool is_end = false;
    while (!is_end) {
        const SqlToken token = lexer.next();
        open_ = lexer.open();
        if (token.kind == SqlToken::Kind::kEnd || open_ != 0) return std::nullopt;
        read_ = static_cast<std::size_t>(token.text.data() + token.text.size() - text_.data());
        is_end = token.is_sign(';');
    }
    std::string statement(trim(std::string_view(text_).substr(0, read_)));
    text_.erase(0, read_);
    read_ = 0;
    return statement;
}

std::string_view StatementReader::rest() const {
    return trim(text_);
}

char StatementReader::state() const {
    return open_ == 0 ? '-' : open_;
}

}  // namespace dlog::shell
