//! Splits a text into normalised words. Texts, queries and indexes all use this one definition.

use std::ops::Range;

use tantivy::tokenizer::{Language, RawTokenizer, Stemmer, TextAnalyzer};
use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

use crate::{Error, Result, check_cancellation};

/// The longest word of a query. A longer word of a text is cut just above this length, so it equals
/// no word of any query and still has all of its prefixes.
pub const WORD_BYTES_MAX: usize = 255;
/// The most words that are analyzed at a time. A word takes far more memory than its text.
pub const WINDOW_WORDS: usize = 1 << 14;

const ANALYZERS: [(&str, Option<Language>); 19] = [
    ("simple", None),
    ("arabic", Some(Language::Arabic)),
    ("danish", Some(Language::Danish)),
    ("dutch", Some(Language::Dutch)),
    ("english", Some(Language::English)),
    ("finnish", Some(Language::Finnish)),
    ("french", Some(Language::French)),
    ("german", Some(Language::German)),
    ("greek", Some(Language::Greek)),
    ("hungarian", Some(Language::Hungarian)),
    ("italian", Some(Language::Italian)),
    ("norwegian", Some(Language::Norwegian)),
    ("portuguese", Some(Language::Portuguese)),
    ("romanian", Some(Language::Romanian)),
    ("russian", Some(Language::Russian)),
    ("spanish", Some(Language::Spanish)),
    ("swedish", Some(Language::Swedish)),
    ("tamil", Some(Language::Tamil)),
    ("turkish", Some(Language::Turkish)),
];

#[derive(Clone, Copy, PartialEq)]
pub struct Analyzer(Option<Language>);

pub struct Word {
    normalised: Range<usize>,
    /// The word's bytes in the original text.
    pub source: Range<usize>,
}

pub struct Words {
    /// Each normalised word, followed by a space.
    pub joined: String,
    pub list: Vec<Word>,
}

impl Words {
    pub fn at(&self, position: usize) -> &[u8] {
        &self.joined.as_bytes()[self.list[position].normalised.clone()]
    }
}

pub fn continues_word(c: char) -> bool {
    c.is_alphanumeric() || (!c.is_ascii() && is_combining_mark(c))
}

impl Analyzer {
    pub fn named(name: &str) -> Result<Self> {
        let found = ANALYZERS.iter().find(|(known, _)| *known == name);
        found.map(|(_, language)| Self(*language)).ok_or_else(|| {
            let names = ANALYZERS.map(|(known, _)| known).join(", ");
            Error::UnknownAnalyzer(format!("analyzer \"{name:.64}\" does not exist; use one of {names}"))
        })
    }

    /// Calls `visit(words, count)` for consecutive windows of the text. The words after the first
    /// `count`, of which there are `overlap` unless the text ends, also begin the next window.
    pub fn visit_windows(self, text: &str, overlap: usize, mut visit: impl FnMut(&Words, usize)) -> Result<()> {
        let mut from = 0;
        loop {
            check_cancellation()?;
            let words = self.words(text, from);
            if words.list.len() < WINDOW_WORDS {
                visit(&words, words.list.len());
                return Ok(());
            }
            visit(&words, WINDOW_WORDS - overlap);
            from = words.list[WINDOW_WORDS - overlap - 1].source.end;
        }
    }

    /// The first `WINDOW_WORDS` words from the byte `end` on, which must not be inside a word.
    pub fn words(self, text: &str, mut end: usize) -> Words {
        let mut stemmer = self
            .0
            .map(|language| TextAnalyzer::builder(RawTokenizer::default()).filter(Stemmer::new(language)).build());
        let mut joined = String::with_capacity((text.len() + 1).min(WINDOW_WORDS));
        let mut list = Vec::with_capacity((text.len() / 4).min(1024));
        while list.len() < WINDOW_WORDS {
            let Some(gap) = text[end..].find(char::is_alphanumeric) else { break };
            let start = end + gap;
            end = text[start..].find(|c| !continues_word(c)).map_or(text.len(), |n| start + n);
            let from = joined.len();
            append_normalised(&text[start..end], stemmer.as_mut(), &mut joined);
            while joined.len() > from + WORD_BYTES_MAX + char::MAX.len_utf8() {
                joined.pop();
            }
            list.push(Word { normalised: from..joined.len(), source: start..end });
            joined.push(' ');
        }
        Words { joined, list }
    }
}

/// Case folding also unites the variants of a lower-case letter, such as the micro sign and mu.
fn fold_variant(c: char) -> char {
    if !matches!(c, 'ς' | '\u{b5}' | 'ſ' | 'ẛ' | 'ϐ' | 'ϵ' | 'ϑ' | 'ϰ' | 'ϖ' | 'ϱ' | 'ϕ') {
        return c;
    }
    c.to_uppercase().flat_map(char::to_lowercase).next().unwrap_or(c)
}

/// Converts to lower case, stems, and then removes accents, which the stemmers' rules still need.
fn append_normalised(word: &str, stemmer: Option<&mut TextAnalyzer>, out: &mut String) {
    let from = out.len();
    if word.is_ascii() {
        out.push_str(word);
        out[from..].make_ascii_lowercase();
    } else {
        let lower = word.nfc().flat_map(char::to_lowercase);
        out.extend(lower.map(fold_variant));
    }
    if let Some(stemmer) = stemmer.filter(|_| out.len() - from <= WORD_BYTES_MAX) {
        let stem = stemmer.token_stream(&out[from..]).next().map(|token| token.text.clone());
        if let Some(stem) = stem.filter(|stem| !stem.is_empty()) {
            out.replace_range(from.., &stem);
        }
    }
    if !out[from..].is_ascii() {
        // As in FTS5's unicode61, only Latin letters lose their marks. Other scripts need them.
        let mut is_latin = false;
        let accented = out.split_off(from);
        let plain = accented.nfd().filter(|&c| {
            is_latin = c.is_ascii() || (is_latin && is_combining_mark(c));
            c.is_ascii() || !is_latin
        });
        out.extend(plain.nfc());
    }
}
