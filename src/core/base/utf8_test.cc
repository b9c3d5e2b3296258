#include "base/utf8.h"

#include <doctest/doctest.h>

#include <vector>

using namespace dlog;

namespace {

std::vector<char32_t> codes(std::string_view text) {
    std::vector<char32_t> codes;
    while (!text.empty()) codes.push_back(take_character(text).code);
    return codes;
}

std::string written(char32_t code) {
    std::string text;
    append_utf8(text, code);
    return text;
}

}  // namespace

TEST_CASE("characters at the limits of each length are written and read back") {
    for (const char32_t code : {U'\0', U'\x7f', U'\x80', U'\u07ff', U'\u0800', U'\ud7ff', U'\ue000',
                                U'\uffff', U'\U00010000', U'\U0010ffff'}) {
        CAPTURE(code);
        CHECK(codes(written(code)) == std::vector{code});
    }
    CHECK(written(U'\U0001F600') == "\xf0\x9f\x98\x80");
}

TEST_CASE("what is no character is written as U+FFFD") {
    for (const char32_t code :
         {char32_t{0xd800}, char32_t{0xdfff}, char32_t{0x110000}, kNoCharacter}) {
        CHECK(written(code) == "\xef\xbf\xbd");
    }
}

TEST_CASE("overlong forms, surrogates and numbers beyond U+10FFFF are not read as characters") {
    const auto none = [](std::size_t count) { return std::vector(count, kNoCharacter); };
    CHECK(codes("\xc0\x80") == none(2));
    CHECK(codes("\xe0\x80\x80") == none(3));
    CHECK(codes("\xed\xa0\x80") == none(3));
    CHECK(codes("\xf0\x8f\xbf\xbf") == none(4));
    CHECK(codes("\xf4\x90\x80\x80") == none(4));
}

TEST_CASE("a character that breaks off is one gap, and the text goes on behind it") {
    CHECK(codes("\xe2\x82") == std::vector{kNoCharacter});
    CHECK(codes("\xf0\x9f\x98z") == std::vector{kNoCharacter, U'z'});
    CHECK(codes("\x80z") == std::vector{kNoCharacter, U'z'});
}

TEST_CASE("two surrogates make a character, and no other pair does") {
    CHECK(join_surrogates(0xd83d, 0xde00) == U'\U0001F600');
    CHECK(join_surrogates(0xd83d, 'A') == kNoCharacter);
    CHECK(join_surrogates(0xde00, 0xd83d) == kNoCharacter);
}

TEST_CASE("characters are counted and found, and not bytes") {
    const std::string_view text = "a\xc3\xa9\xe2\x82\xac\xf0\x9f\x90\x9fz";
    CHECK(count_characters(text) == 5);
    CHECK(character_position(text, 0) == 0);
    CHECK(character_position(text, 3) == 6);
    CHECK(character_position(text, 9) == text.size());
}
