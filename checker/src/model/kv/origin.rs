//! Traces the string of each get back to the values that were put and appended.
//!
//! Only the strings count, not when the operations ran, so the result holds for every order of the operations.

use super::KvOp;

/// Bytes that may be compared for each byte of a get. Only values that overlap in very many ways need more.
const LOOKS_PER_BYTE: usize = 64;

/// How the string of a get was made.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) enum Origin {
    /// There may be several ways, or the operation is no get.
    #[default]
    Unknown,
    /// There is no way: only so many bytes can be made of what was written.
    Nowhere(usize),
    /// It consists of these values, though each may have been written several times.
    Only(Pieces),
}

/// A string as a put, or the initial empty string, followed by appends that are not empty.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Pieces {
    /// The length of the put; `None` if the string grew from the initial one.
    pub(super) put: Option<usize>,
    /// Whether the value of the put may instead be the initial string, or a single append to it.
    pub(super) or_initial: bool,
    /// The offset at which each append ends.
    pub(super) ends: Box<[usize]>,
}

impl Pieces {
    pub(super) fn put<'t>(&self, text: &'t str) -> Option<&'t str> {
        self.put.map(|end| &text[..end])
    }

    pub(super) fn appends<'t>(&self, text: &'t str) -> impl Iterator<Item = &'t str> {
        let mut start = self.put.unwrap_or(0);
        self.ends.iter().map(move |end| &text[std::mem::replace(&mut start, *end)..*end])
    }
}

/// The origin of each operation of one key.
pub(super) fn trace<'o>(ops: impl Iterator<Item = &'o KvOp>) -> Vec<Origin> {
    let (mut origins, mut gets, mut puts, mut appends) = (vec![], vec![], vec![], vec![]);
    for op in ops {
        match op {
            KvOp::Get(found) => gets.push((found.as_bytes(), origins.len())),
            KvOp::Put(new) => puts.push(new.as_bytes()),
            KvOp::Append(end) if end.is_empty() => {}
            KvOp::Append(end) => appends.push(end.as_bytes()),
        }
        origins.push(Origin::Unknown);
    }
    let (puts, appends) = (Values::new(puts), Values::new(appends));
    let mut tracer = Tracer { puts, appends, text: &[], ways: Vec::new() };
    // In this order, a string mostly extends the one before it.
    gets.sort_unstable();
    for (text, number) in gets {
        origins[number] = tracer.trace(text);
    }
    origins
}

/// The values that were written, sorted.
struct Values<'o> {
    entries: Vec<Entry<'o>>,
    length_max: usize,
}

struct Entry<'o> {
    value: &'o [u8],
    /// The index of the longest other value with which this one starts.
    prefix: Option<usize>,
}

impl<'o> Values<'o> {
    fn new(mut values: Vec<&'o [u8]>) -> Self {
        values.sort_unstable();
        values.dedup();
        let mut entries: Vec<Entry> = Vec::with_capacity(values.len());
        for value in &values {
            let mut prefix = entries.len().checked_sub(1);
            while let Some(other) = prefix.filter(|i| !value.starts_with(entries[*i].value)) {
                prefix = entries[other].prefix;
            }
            entries.push(Entry { value, prefix });
        }
        Self { entries, length_max: values.iter().map(|value| value.len()).max().unwrap_or(0) }
    }

    /// Visits the values with which the text starts, and returns the number of bytes that were compared.
    fn at_start_of(&self, text: &[u8], mut visit: impl FnMut(&Entry)) -> usize {
        // All of them are prefixes of the last value that does not sort after the text.
        let mut next = self.entries.partition_point(|entry| entry.value <= text).checked_sub(1);
        let common = next.map_or(0, |last| common_length(self.entries[last].value, text));
        while let Some(entry) = next.map(|index| &self.entries[index]) {
            if entry.value.len() <= common {
                visit(entry);
            }
            next = entry.prefix;
        }
        common + 1
    }
}

fn common_length(a: &[u8], b: &[u8]) -> usize {
    if b.starts_with(a) { a.len() } else { a.iter().zip(b).take_while(|(a, b)| a == b).count() }
}

/// The ways to make the start of a string.
#[derive(Clone, Copy)]
struct Way {
    /// The length of that start.
    end: usize,
    last: Last,
}

/// The last piece of a way.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Last {
    Initial,
    Put,
    /// See [`Pieces::or_initial`].
    PutOrInitial,
    /// An append to the way with this index.
    Append(usize),
    /// There are several ways.
    Several,
}

struct Tracer<'o> {
    puts: Values<'o>,
    appends: Values<'o>,
    /// The string that was traced last.
    text: &'o [u8],
    /// The ways to all starts of that string that can be made, the shortest first.
    ways: Vec<Way>,
}

impl<'o> Tracer<'o> {
    fn trace(&mut self, text: &'o [u8]) -> Origin {
        let Self { puts, appends, ways, .. } = self;
        // The ways to what this string shares with the last one are known. Only new ways are added.
        let shared = (!ways.is_empty()).then(|| common_length(self.text, text));
        self.text = text;
        ways.truncate(ways.partition_point(|way| Some(way.end) <= shared));
        let add = |ways: &mut Vec<Way>, end: usize, last: Last| {
            if Some(end) > shared {
                match ways.binary_search_by_key(&end, |way| way.end) {
                    Ok(index) => {
                        ways[index].last = match (ways[0].last, ways[index].last, last) {
                            (_, Last::Initial, Last::Put)
                            | (Last::Initial, Last::Put, Last::Append(0)) => Last::PutOrInitial,
                            _ => Last::Several,
                        };
                    }
                    Err(index) => ways.insert(index, Way { end, last }),
                }
            }
        };
        add(ways, 0, Last::Initial);
        puts.at_start_of(text, |put| add(ways, put.value.len(), Last::Put));
        let mut looks = 0;
        let mut index = ways.partition_point(|way| Some(way.end + appends.length_max) <= shared);
        while let Some(way) = ways.get(index).copied().filter(|way| way.end < text.len()) {
            looks += appends.at_start_of(&text[way.end..], |append| {
                add(ways, way.end + append.value.len(), Last::Append(index));
            });
            if looks > LOOKS_PER_BYTE * text.len() {
                ways.clear();
                return Origin::Unknown;
            }
            index += 1;
        }
        self.origin()
    }

    /// Follows the way to the whole string backwards.
    fn origin(&self) -> Origin {
        let mut way = *self.ways.last().expect("the empty string can be made");
        if way.end < self.text.len() {
            return Origin::Nowhere(way.end);
        }
        let mut ends = Vec::with_capacity(self.ways.len() - 1);
        let put = loop {
            match way.last {
                Last::Several => return Origin::Unknown,
                Last::Initial => break None,
                Last::Put | Last::PutOrInitial => break Some(way.end),
                Last::Append(before) => {
                    ends.push(way.end);
                    way = self.ways[before];
                }
            }
        };
        ends.reverse();
        Origin::Only(Pieces { put, or_initial: way.last == Last::PutOrInitial, ends: ends.into() })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// All ways to extend the first `start` bytes to the whole text, as the ends of their appends.
    fn extensions(ops: &[KvOp], text: &str, start: usize) -> Vec<Vec<usize>> {
        let mut all = if start == text.len() { vec![Vec::new()] } else { Vec::new() };
        for op in ops {
            if let KvOp::Append(value) = op
                && !value.is_empty()
                && text[start..].starts_with(&**value)
            {
                let end = start + value.len();
                let rests = extensions(ops, text, end).into_iter();
                all.extend(rests.map(|rest| [vec![end], rest].concat()));
            }
        }
        all
    }

    fn all_ways(ops: &[KvOp], text: &str) -> Vec<Pieces> {
        let puts = ops.iter().filter_map(|op| match op {
            KvOp::Put(value) if text.starts_with(&**value) => Some(Some(value.len())),
            _ => None,
        });
        let from = |put: Option<usize>| {
            let all = extensions(ops, text, put.unwrap_or(0)).into_iter();
            all.map(move |ends| Pieces { put, or_initial: false, ends: ends.into() })
        };
        let mut all: Vec<Pieces> = puts.chain([None]).flat_map(from).collect();
        all.sort_by_key(|pieces| (pieces.put, pieces.ends.clone()));
        all.dedup();
        all
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 2000,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn origins_agree_with_a_list_of_all_ways(
            puts in prop::collection::vec("[aéè]{0,3}", 0..3),
            appends in prop::collection::vec("[aéè]{0,2}", 0..6),
            gets in prop::collection::vec("[aéè]{0,5}", 0..12),
        ) {
            let ops: Vec<KvOp> = (gets.iter().map(|text| KvOp::Get(text.as_str().into())))
                .chain(puts.into_iter().map(|text| KvOp::Put(text.into())))
                .chain(appends.into_iter().map(|text| KvOp::Append(text.into())))
                .collect();
            for (text, origin) in gets.iter().zip(trace(ops.iter())) {
                let expected = match &all_ways(&ops, text)[..] {
                    [] => {
                        let mut starts = text.char_indices().rev().map(|(end, _)| end);
                        let longest = starts.find(|end| !all_ways(&ops, &text[..*end]).is_empty());
                        Origin::Nowhere(longest.unwrap_or(0))
                    }
                    [only] => Origin::Only(only.clone()),
                    [Pieces { put: None, ends, .. }, of_put @ Pieces { put: Some(end), .. }]
                        if (*end == 0 && *ends == of_put.ends) || **ends == [&[*end], &*of_put.ends].concat()[..] =>
                    {
                        Origin::Only(Pieces { or_initial: true, ..of_put.clone() })
                    }
                    _ => Origin::Unknown,
                };
                prop_assert_eq!(origin, expected, "{:?} of {:?}", text, ops);
            }
        }
    }

    #[test]
    fn values_that_overlap_everywhere_are_left_to_the_search() {
        let get = |text: String| KvOp::Get(text.into());
        let append = |text: String| KvOp::Append(text.into());
        let long = "a".repeat(1000);
        let ops = [get(long.repeat(9)), get("c".into()), append("a".into()), append(long + "\0")];
        let ops = [&ops[..], &[append("c".into())]].concat();
        let only = Origin::Only(Pieces { put: None, or_initial: false, ends: [1].into() });
        assert_eq!(trace(ops.iter())[..2], [Origin::Unknown, only]);
    }
}
