//! Parses a query, evaluates it on one text, and defines the score.
//!
//!     or     = and { "OR" and }
//!     and    = unary { [ "AND" ] unary }
//!     unary  = "NOT" unary | "(" or ")" | ( term | '"' text '"' ) [ "*" ]

use std::ops::Range;

use crate::analyzer::{Analyzer, WINDOW_WORDS, WORD_BYTES_MAX, Words, continues_word};
use crate::{Error, Result, check_cancellation};

const WORDS_MAX: usize = 256;
const DEPTH_MAX: usize = 32;
/// Punctuation that a term may contain without quotes, as in addresses, paths and identifiers.
const JOINERS: &str = "_-./@'";

/// Consecutive words. A term is a phrase of one word.
pub struct Phrase {
    pub words: Vec<String>,
    /// The last word is a prefix.
    pub is_prefix: bool,
    /// An odd number of NOTs encloses it, so it is neither scored nor highlighted.
    pub is_negated: bool,
}

pub enum Node {
    /// An index into `Query::phrases`.
    Phrase(usize),
    Not(Box<Node>),
    And(Vec<Node>),
    Or(Vec<Node>),
}

pub struct Query {
    pub analyzer: Analyzer,
    pub phrases: Vec<Phrase>,
    pub root: Node,
}

/// The numbers of documents and of words, followed by each phrase's document frequency.
pub type Statistics = [u64];

/// BM25 with Lucene's inverse document frequency and constants (Robertson and Zaragoza, 2009, §3.4).
pub struct Weight {
    idf: f64,
    average_length: f64,
}

impl Weight {
    pub fn new(statistics: &Statistics, phrase: usize) -> Self {
        let (documents, words) = (statistics[0].max(1) as f64, statistics[1].max(1) as f64);
        let frequency = (statistics.get(2 + phrase).copied().unwrap_or(0) as f64).min(documents);
        let idf = (1.0 + (documents - frequency + 0.5) / (frequency + 0.5)).ln();
        Self { idf, average_length: words / documents }
    }

    pub fn score(&self, occurrences: f64, length: f64) -> f64 {
        const K1: f64 = 1.2;
        const B: f64 = 0.75;
        let saturation = K1 * (1.0 - B + B * length / self.average_length);
        self.idf * occurrences * (K1 + 1.0) / (occurrences + saturation)
    }
}

impl Phrase {
    pub fn has_prefix_at(&self, index: usize) -> bool {
        self.is_prefix && index + 1 == self.words.len()
    }

    /// The positions below `end` at which the phrase starts. Occurrences may overlap.
    fn starts(&self, text: &Words, end: usize) -> impl Iterator<Item = usize> {
        (0..(text.list.len() + 1).saturating_sub(self.words.len()).min(end)).filter(|start| {
            self.words.iter().enumerate().all(|(index, word)| {
                let (found, word) = (text.at(start + index), word.as_bytes());
                if self.has_prefix_at(index) { found.starts_with(word) } else { found == word }
            })
        })
    }
}

impl Query {
    pub fn parse(text: &str, analyzer: Analyzer) -> Result<Self> {
        let mut parser = Parser { text, rest: text, analyzer, phrases: vec![], word_count: 0 };
        let root = parser.or(0, false)?;
        if !parser.rest.is_empty() {
            return parser.fail("this parenthesis was not opened");
        }
        Ok(Self { analyzer, phrases: parser.phrases, root })
    }

    /// `occurs` tells whether the text has the phrase with a given index.
    fn holds(node: &Node, occurs: &impl Fn(usize) -> bool) -> bool {
        match node {
            Node::Phrase(index) => occurs(*index),
            Node::Not(child) => !Self::holds(child, occurs),
            Node::And(children) => children.iter().all(|child| Self::holds(child, occurs)),
            Node::Or(children) => children.iter().any(|child| Self::holds(child, occurs)),
        }
    }

    /// The number of words in the text, and the number of occurrences of each phrase.
    fn count(&self, text: &str) -> Result<(usize, Vec<usize>)> {
        let (mut length, mut counts) = (0, vec![0; self.phrases.len()]);
        self.analyzer.visit_windows(text, WORDS_MAX, |words, own| {
            length += own;
            for (phrase, count) in self.phrases.iter().zip(&mut counts) {
                *count += phrase.starts(words, own).count();
            }
        })?;
        Ok((length, counts))
    }

    pub fn matches(&self, text: &str) -> Result<bool> {
        if text.len() > WINDOW_WORDS {
            let (_, counts) = self.count(text)?;
            return Ok(Self::holds(&self.root, &|index| counts[index] > 0));
        }
        // The text fits one window, so only the phrases that decide the result need a search.
        check_cancellation()?;
        let words = self.analyzer.words(text, 0);
        Ok(Self::holds(&self.root, &|index| self.phrases[index].starts(&words, usize::MAX).next().is_some()))
    }

    /// The phrases that count for a score, in the order in which their parts must be added.
    pub fn scored(&self) -> impl Iterator<Item = (usize, &Phrase)> {
        self.phrases.iter().enumerate().filter(|(_, phrase)| !phrase.is_negated)
    }

    pub fn score(&self, text: &str, statistics: &Statistics) -> Result<f64> {
        let (length, counts) = self.count(text)?;
        if !Self::holds(&self.root, &|index| counts[index] > 0) {
            return Ok(0.0);
        }
        Ok(self.scored().fold(0.0, |sum, (index, _)| {
            sum + Weight::new(statistics, index).score(counts[index] as f64, length as f64)
        }))
    }

    pub fn statistics(&self, text: &str) -> Result<Vec<u64>> {
        let (length, counts) = self.count(text)?;
        Ok([1, length as u64].into_iter().chain(counts.iter().map(|count| u64::from(*count > 0))).collect())
    }

    /// The byte ranges to highlight. Overlapping occurrences are joined.
    pub fn occurrences(&self, text: &str) -> Result<Vec<Range<usize>>> {
        let mut spans: Vec<Range<usize>> = vec![];
        if !self.matches(text)? {
            return Ok(spans);
        }
        self.analyzer.visit_windows(text, WORDS_MAX, |words, own| {
            let mut ends = vec![0; own];
            for (_, phrase) in self.scored() {
                for start in phrase.starts(words, own) {
                    ends[start] = ends[start].max(words.list[start + phrase.words.len() - 1].source.end);
                }
            }
            for (word, end) in words.list.iter().zip(ends).filter(|(_, end)| *end > 0) {
                match spans.last_mut() {
                    Some(last) if word.source.start < last.end => last.end = last.end.max(end),
                    _ => spans.push(word.source.start..end),
                }
            }
        })?;
        Ok(spans)
    }
}

struct Parser<'a> {
    text: &'a str,
    rest: &'a str,
    analyzer: Analyzer,
    phrases: Vec<Phrase>,
    word_count: usize,
}

impl Parser<'_> {
    fn fail<T>(&self, reason: &str) -> Result<T> {
        let position = self.text[..self.text.len() - self.rest.len()].chars().count() + 1;
        let near = if self.rest.is_empty() { "its end".into() } else { format!("'{:.20}'", self.rest) };
        let message = format!("invalid full-text query at character {position} ({near}): {reason}");
        Err(Error::InvalidQuery(message))
    }

    fn unquoted(&self) -> &str {
        let end = self.rest.find(|c| !continues_word(c) && !JOINERS.contains(c));
        &self.rest[..end.unwrap_or(self.rest.len())]
    }

    fn take(&mut self, symbol: &str) -> bool {
        self.rest.strip_prefix(symbol).map(|rest| self.rest = rest).is_some()
    }

    fn take_keyword(&mut self, keyword: &str) -> bool {
        self.rest = self.rest.trim_start();
        self.unquoted() == keyword && self.take(keyword)
    }

    fn or(&mut self, depth: usize, is_negated: bool) -> Result<Node> {
        let mut children = vec![self.and(depth, is_negated)?];
        while self.take_keyword("OR") {
            children.push(self.and(depth, is_negated)?);
        }
        Ok(if children.len() == 1 { children.remove(0) } else { Node::Or(children) })
    }

    fn and(&mut self, depth: usize, is_negated: bool) -> Result<Node> {
        let mut children = vec![self.unary(depth, is_negated)?];
        while self.take_keyword("AND")
            || !(self.rest.is_empty() || self.rest.starts_with(')') || self.unquoted() == "OR")
        {
            children.push(self.unary(depth, is_negated)?);
        }
        Ok(if children.len() == 1 { children.remove(0) } else { Node::And(children) })
    }

    fn unary(&mut self, depth: usize, is_negated: bool) -> Result<Node> {
        if depth > DEPTH_MAX {
            return self.fail(&format!("parentheses and NOT may be nested at most {DEPTH_MAX} deep"));
        }
        if self.take_keyword("NOT") {
            return Ok(Node::Not(Box::new(self.unary(depth + 1, !is_negated)?)));
        }
        if !self.take("(") {
            return self.phrase(is_negated);
        }
        let inner = self.or(depth + 1, is_negated)?;
        if self.take(")") { Ok(inner) } else { self.fail("a closing parenthesis is missing") }
    }

    fn phrase(&mut self, is_negated: bool) -> Result<Node> {
        let length = match self.rest.strip_prefix('"').map(|rest| rest.find('"')) {
            Some(Some(inner)) => inner + 2,
            Some(None) => return self.fail("the closing quote is missing"),
            None if self.rest.starts_with('-') => return self.fail("to exclude a term, write NOT"),
            None if matches!(self.unquoted(), "" | "AND" | "OR") => {
                return self.fail("expected a term, a \"phrase\", NOT or a parenthesis");
            }
            None => self.unquoted().len(),
        };
        let found = self.analyzer.words(&self.rest[..length], 0);
        self.word_count += found.list.len();
        if self.word_count > WORDS_MAX {
            return self.fail(&format!("a query may have at most {WORDS_MAX} words"));
        }
        let words: Vec<String> = found.joined.split_terminator(' ').map(String::from).collect();
        if words.is_empty() {
            return self.fail("a term or phrase needs a letter or a digit");
        }
        if words.iter().any(|word| word.len() > WORD_BYTES_MAX) {
            return self.fail(&format!("a word may have at most {WORD_BYTES_MAX} bytes"));
        }
        self.rest = &self.rest[length..];
        let is_prefix = self.take("*");
        if self.rest.starts_with(|c: char| !c.is_whitespace() && c != ')') {
            return self.fail("expected a space; put text with punctuation in double quotes");
        }
        self.phrases.push(Phrase { words, is_prefix, is_negated });
        Ok(Node::Phrase(self.phrases.len() - 1))
    }
}
