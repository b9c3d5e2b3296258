//! Splits a text into normalised words. Texts, queries and indexes all use this one definition.

use std::ops::Range;

use tantivy::tokenizer::{Language, RawTokenizer, Stemmer, TextAnalyzer};
use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

use crate::{Error, Result};

/// The longest word of a query. A longer word of a text is cut just above this length, so it equals
/// no word of any query and still has all of its prefixes.
pub const WORD_BYTES_MAX: usize = 255;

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

    pub fn words(self, text: &str) -> Words {
        let mut stemmer = self
            .0
            .map(|language| TextAnalyzer::builder(RawTokenizer::default()).filter(Stemmer::new(language)).build());
        let mut joined = String::with_capacity(text.len() + 1);
        let mut list = Vec::with_capacity((text.len() / 4).min(1024));
        let mut end = 0;
        while let Some(gap) = text[end..].find(char::is_alphanumeric) {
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

/// Converts to lower case, stems, and then removes accents, which the stemmers' rules still need.
fn append_normalised(word: &str, stemmer: Option<&mut TextAnalyzer>, out: &mut String) {
    let from = out.len();
    if word.is_ascii() {
        out.push_str(word);
        out[from..].make_ascii_lowercase();
    } else {
        let lower = word.nfc().flat_map(char::to_lowercase);
        out.extend(lower.map(|c| if c == 'ς' { 'σ' } else { c }));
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
