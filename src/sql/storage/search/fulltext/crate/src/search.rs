//! Evaluates a query on a segment's postings.
//!
//! tantivy's own scorers are not used: they round document lengths, add in a varying order, and
//! limit or ignore the expansions of a prefix. Their results would differ from those of a scan.
//!
//! Each step narrows a set of documents. AND starts with its rarest operand, so the postings of
//! the others are mostly skipped.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use tantivy::postings::{Postings, SegmentPostings};
use tantivy::schema::IndexRecordOption::{self, Basic, WithFreqs, WithFreqsAndPositions};
use tantivy::{DocId, DocSet};

use crate::query::{Node, Phrase, Query, Statistics, Weight};
use crate::segment::Segment;
use crate::{Result, check_cancellation};

/// A phrase is searched in batches of documents with about this many words, since each position of
/// one of its words takes memory.
const BATCH_WORDS: u64 = 1 << 22;

/// The documents with offsets in the range that the filter accepts.
pub struct Scope<'a> {
    pub offsets: Range<u64>,
    pub filter: Option<&'a dyn Fn(u64) -> bool>,
}

#[derive(Clone)]
enum Documents {
    Range(Range<DocId>),
    /// Ascending.
    List(Vec<DocId>),
}

impl Documents {
    fn into_list(self) -> Vec<DocId> {
        match self {
            Self::Range(range) => range.collect(),
            Self::List(list) => list,
        }
    }

    /// Calls `visit` at each of these documents that the postings have.
    fn intersect(&self, mut postings: SegmentPostings, mut visit: impl FnMut(&mut SegmentPostings)) {
        let mut index = 0;
        loop {
            let current = postings.doc();
            let next = match self {
                Self::Range(range) => Some(current.max(range.start)).filter(|next| *next < range.end),
                Self::List(list) => advance_to(list, &mut index, current),
            };
            let Some(next) = next else { return };
            if next == current || postings.seek(next) == next {
                visit(&mut postings);
                postings.advance();
            }
        }
    }
}

/// Moves `index` forward to the first element that is at least `target`, by exponential search.
fn advance_to<T: Ord + Copy>(list: &[T], index: &mut usize, target: T) -> Option<T> {
    let mut step = 1;
    while *list.get(*index)? < target {
        step = if list.get(*index + 2 * step).is_some_and(|far| *far < target) { 2 * step } else { 1 };
        *index += step;
    }
    Some(list[*index])
}

/// Keeps the elements that are in `others`, or those that are not. Both lists ascend.
fn retain_by_membership<T: Ord + Copy>(list: &mut Vec<T>, others: &[T], is_member: bool) {
    let mut index = 0;
    list.retain(|&element| (advance_to(others, &mut index, element) == Some(element)) == is_member);
}

impl Scope<'_> {
    fn accepts(&self, offset: u64) -> bool {
        self.filter.is_none_or(|filter| filter(offset))
    }
}

impl Segment {
    pub fn search(&self, query: &Query, scope: &Scope) -> Result<Vec<u64>> {
        let found = self.evaluate(query, &query.root, &Documents::Range(self.range(query, scope)))?;
        let mut offsets = vec![0; found.len()];
        self.offsets.get_vals(&found, &mut offsets);
        offsets.retain(|offset| scope.accepts(*offset));
        Ok(offsets)
    }

    /// Pairs of an offset and the bits of a score.
    pub fn top(&self, query: &Query, statistics: &Statistics, scope: &Scope, limit: usize) -> Result<Vec<u64>> {
        let found = self.evaluate(query, &query.root, &Documents::Range(self.range(query, scope)))?;
        let mut lengths = vec![0; found.len()];
        self.lengths.get_vals(&found, &mut lengths);
        let mut scores = vec![0.0; found.len()];
        let within = Documents::List(found.clone());
        for (number, phrase) in query.scored() {
            let weight = Weight::new(statistics, number);
            let mut index = 0;
            self.occurrences(phrase, WithFreqs, &within, |document, count| {
                advance_to(&found, &mut index, document);
                scores[index] += weight.score(count as f64, lengths[index] as f64);
            })?;
        }
        // Scores are not negative, so their bits are in the same order.
        let ranks = scores.into_iter().map(f64::to_bits).zip(found.into_iter().map(Reverse));
        let mut heap: BinaryHeap<_> = ranks.collect();
        let ranked = std::iter::from_fn(|| heap.pop());
        let hits = ranked.map(|(score, Reverse(document))| [self.offsets.get_val(document), score]);
        Ok(hits.filter(|[offset, _]| scope.accepts(*offset)).take(limit).flatten().collect())
    }

    pub fn statistics(&self, query: &Query, scope: &Scope) -> Result<Vec<u64>> {
        let range = self.range(query, scope);
        let is_whole = scope.filter.is_none() && range == (0..self.document_count);
        let mut statistics = vec![self.document_count.into(), self.postings.total_num_tokens()];
        let mut within = Documents::Range(range.clone());
        if !is_whole {
            let list: Vec<_> = range.filter(|document| scope.accepts(self.offsets.get_val(*document))).collect();
            statistics = vec![list.len() as u64, list.iter().map(|one| self.lengths.get_val(*one)).sum()];
            within = Documents::List(list);
        }
        for phrase in &query.phrases {
            let mut frequency = 0;
            if is_whole && phrase.words.len() == 1 && !phrase.is_prefix {
                frequency = self.frequency(&phrase.words[0]).into();
            } else {
                self.occurrences(phrase, Basic, &within, |_, _| frequency += 1)?;
            }
            statistics.push(frequency);
        }
        Ok(statistics)
    }

    /// The documents with offsets in the scope's range.
    fn range(&self, query: &Query, scope: &Scope) -> Range<DocId> {
        assert!(query.analyzer == self.analyzer, "the query has another analyzer");
        let first_from = |offset| {
            let (mut low, mut high) = (0, self.document_count);
            while low < high {
                let middle = low.midpoint(high);
                if self.offsets.get_val(middle) < offset { low = middle + 1 } else { high = middle }
            }
            low
        };
        first_from(scope.offsets.start)..first_from(scope.offsets.end)
    }

    fn frequency(&self, word: &str) -> u32 {
        self.postings.terms().get(word).expect("the dictionary is in memory").map_or(0, |term| term.doc_freq)
    }

    /// An upper bound of the number of matches.
    fn estimate(&self, query: &Query, node: &Node) -> u64 {
        let all = self.document_count.into();
        match node {
            Node::Phrase(index) => {
                let phrase = &query.phrases[*index];
                let exact = &phrase.words[..phrase.words.len() - usize::from(phrase.is_prefix)];
                exact.iter().map(|word| self.frequency(word).into()).fold(all, u64::min)
            }
            Node::Not(_) => all,
            Node::And(children) => children.iter().map(|child| self.estimate(query, child)).fold(all, u64::min),
            Node::Or(children) => children.iter().map(|child| self.estimate(query, child)).sum(),
        }
    }

    fn evaluate(&self, query: &Query, node: &Node, within: &Documents) -> Result<Vec<DocId>> {
        let mut found = vec![];
        match node {
            Node::Phrase(index) => {
                self.occurrences(&query.phrases[*index], Basic, within, |document, _| found.push(document))?;
            }
            Node::Not(child) => {
                found = within.clone().into_list();
                retain_by_membership(&mut found, &self.evaluate(query, child, within)?, false);
            }
            Node::And(children) => {
                let mut ordered: Vec<_> = children.iter().collect();
                ordered.sort_by_cached_key(|child| self.estimate(query, child));
                found = self.evaluate(query, ordered[0], within)?;
                for child in &ordered[1..] {
                    found = self.evaluate(query, child, &Documents::List(found))?;
                }
            }
            Node::Or(children) => {
                for child in children {
                    found.extend(self.evaluate(query, child, within)?);
                    found.sort(); // The stable sort merges two runs in linear time.
                    found.dedup();
                }
            }
        }
        Ok(found)
    }

    /// Calls `visit(document, occurrences)` in ascending order. With `Basic`, the number of
    /// occurrences is only known to be positive.
    fn occurrences(
        &self,
        phrase: &Phrase,
        option: IndexRecordOption,
        within: &Documents,
        mut visit: impl FnMut(DocId, u32),
    ) -> Result<()> {
        if matches!(within, Documents::List(list) if list.is_empty()) {
            return Ok(());
        }
        if phrase.words.len() == 1 {
            return self.word_occurrences(phrase, 0, option, within, visit);
        }
        let mut order: Vec<_> = (0..phrase.words.len()).collect();
        order.sort_by_cached_key(|index| (phrase.has_prefix_at(*index), self.frequency(&phrase.words[*index])));
        let mut within = within.clone();
        for &index in &order {
            let mut found = vec![];
            self.word_occurrences(phrase, index, Basic, &within, |document, _| found.push(document))?;
            within = Documents::List(found);
        }
        let mut words = 0;
        let is_same_batch = |document: &DocId, _: &DocId| {
            let before = words;
            words += self.lengths.get_val(*document);
            before / BATCH_WORDS == words / BATCH_WORDS
        };
        for batch in within.into_list().chunk_by(is_same_batch) {
            self.phrase_occurrences(phrase, &order, &Documents::List(batch.to_vec()), &mut visit)?;
        }
        Ok(())
    }

    /// `order` has the indexes of the phrase's words, rarest first.
    fn phrase_occurrences(
        &self,
        phrase: &Phrase,
        order: &[usize],
        within: &Documents,
        mut visit: impl FnMut(DocId, u32),
    ) -> Result<()> {
        // Each word implies where the phrase would start. It occurs where all words agree.
        let mut agreed: Option<Vec<(DocId, u32)>> = None;
        let mut positions = vec![];
        for &index in order {
            let mut starts = vec![];
            self.visit_postings(phrase, index, WithFreqsAndPositions, within, |postings| {
                postings.positions(&mut positions);
                let shifted = positions.iter().filter_map(|position| position.checked_sub(index as u32));
                starts.extend(shifted.map(|start| (postings.doc(), start)));
            })?;
            starts.sort_unstable();
            if let Some(agreed) = &agreed {
                retain_by_membership(&mut starts, agreed, true);
            }
            agreed = Some(starts);
        }
        for starts in agreed.unwrap_or_default().chunk_by(|a, b| a.0 == b.0) {
            visit(starts[0].0, starts.len() as u32);
        }
        Ok(())
    }

    fn word_occurrences(
        &self,
        phrase: &Phrase,
        index: usize,
        option: IndexRecordOption,
        within: &Documents,
        mut visit: impl FnMut(DocId, u32),
    ) -> Result<()> {
        if !phrase.has_prefix_at(index) {
            return self.visit_postings(phrase, index, option, within, |at| visit(at.doc(), at.term_freq()));
        }
        // One counter for each document bounds the memory, however many words have the prefix.
        let mut counts = vec![0; self.document_count as usize];
        self.visit_postings(phrase, index, WithFreqs, within, |at| counts[at.doc() as usize] += at.term_freq())?;
        (0..).zip(counts).filter(|(_, count)| *count > 0).for_each(|(document, count)| visit(document, count));
        Ok(())
    }

    /// Visits the postings of one word of the phrase. For a prefix, it visits one word after another.
    fn visit_postings(
        &self,
        phrase: &Phrase,
        index: usize,
        option: IndexRecordOption,
        within: &Documents,
        mut visit: impl FnMut(&mut SegmentPostings),
    ) -> Result<()> {
        let word = phrase.words[index].as_bytes();
        // UTF-8 never has the byte 0xff, and a word never has the byte 0.
        let end = [word, if phrase.has_prefix_at(index) { &[0xff] } else { &[0] }].concat();
        let mut terms = self.postings.terms().range().ge(word).lt(end).into_stream()?;
        while terms.advance() {
            check_cancellation()?;
            within.intersect(self.postings.read_postings_from_terminfo(terms.value(), option)?, &mut visit);
        }
        Ok(())
    }
}
