//! The result for one key: plain data that can be pickled.

use std::fmt::Write;

use pyo3::prelude::*;
use quorate_checker::Verdict;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{pickles, refused};

/// The result for one key.
#[pyclass(frozen, module = "quorate")]
pub(crate) struct KeyResult {
    pub(crate) verdict: Verdict,
    /// In the format of `quorate check --json`.
    pub(crate) document: Value,
}

/// Converts a document to dicts and lists.
pub(crate) fn plain<'py>(
    py: Python<'py>,
    document: &impl Serialize,
) -> PyResult<Bound<'py, PyAny>> {
    let text = serde_json::to_string(document).map_err(refused)?;
    py.import("json")?.call_method1("loads", (text,))
}

pub(crate) fn is_valid(verdict: Verdict) -> Option<bool> {
    match verdict {
        Verdict::Valid => Some(true),
        Verdict::Invalid => Some(false),
        Verdict::Unknown => None,
    }
}

impl KeyResult {
    pub(crate) fn from_document(document: Value) -> PyResult<Self> {
        let verdict = Verdict::deserialize(&document["verdict"]).map_err(refused)?;
        Ok(Self { verdict, document })
    }

    /// A field of the document; None if it is absent.
    fn part<'py>(&self, py: Python<'py>, name: &str) -> PyResult<Bound<'py, PyAny>> {
        plain(py, &self.document[name])
    }

    fn text(&self, name: &str) -> &str {
        self.document[name].as_str().unwrap_or_default()
    }
}

#[pymethods]
impl KeyResult {
    #[new]
    fn restored(state: &str) -> PyResult<Self> {
        Self::from_document(pickles::read_key(state)?)
    }

    fn __getnewargs__(&self) -> PyResult<(String,)> {
        Ok((pickles::write(&self.document)?,))
    }

    /// The key; None if the history has no keys.
    #[getter]
    fn key<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.part(py, "key")
    }

    /// "valid", "invalid" or "unknown".
    #[getter]
    fn verdict(&self) -> &'static str {
        self.verdict.name()
    }

    /// The verdict; None if it is unknown.
    #[getter]
    fn valid(&self) -> Option<bool> {
        is_valid(self.verdict)
    }

    /// Number of operations.
    #[getter]
    fn op_count<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.part(py, "operations")
    }

    /// The algorithm that decided: zones, chains, depth-first or breadth-first, for instance.
    #[getter]
    fn engine(&self) -> &str {
        self.text("engine")
    }

    /// The reason for choosing this engine.
    #[getter]
    fn why(&self) -> &str {
        self.text("why")
    }

    /// The kind of violation, such as stale-read.
    #[getter]
    fn anomaly<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.part(py, "anomaly")
    }

    /// A one-line summary of the violation.
    #[getter]
    fn title<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.part(py, "title")
    }

    /// An explanation of the violation, one or two sentences per line.
    #[getter]
    fn story<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.part(py, "story")
    }

    /// The operations of the violation over time.
    #[getter]
    fn timeline<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.part(py, "timeline")
    }

    /// With condition="all": the result for each consistency model by name, with its "verdict".
    #[getter]
    fn conditions<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.part(py, "conditions")
    }

    /// With condition="all": the staleness of reads, or "why" it is undefined.
    #[getter]
    fn staleness<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.part(py, "staleness")
    }

    /// All data, in the format of `quorate check --json`.
    fn to_dict<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        plain(py, &self.document)
    }

    fn __repr__(&self) -> String {
        let document = &self.document;
        let anomaly = document["anomaly"].as_str().map(|name| format!(" {name}"));
        format!(
            "<quorate.KeyResult {}{}: key {}, {} operations, by {}>",
            self.verdict,
            anomaly.unwrap_or_default(),
            document["key"],
            document["operations"],
            self.text("engine")
        )
    }

    /// The counterexample in words, or where the search gave up.
    fn __str__(&self) -> String {
        let mut out = match self.verdict {
            Verdict::Invalid => self.text("title").to_owned(),
            Verdict::Unknown => {
                let (key, of) = (&self.document["key"], self.text("out_of"));
                format!("unknown: key {key}, out of {of}")
            }
            Verdict::Valid => format!("valid: key {}", self.document["key"]),
        };
        for line in self.document["story"].as_array().into_iter().flatten() {
            let _ = write!(out, "\n  {}", line.as_str().unwrap_or_default());
        }
        for (number, line) in self.text("timeline").lines().enumerate() {
            let _ = write!(out, "{}\n  {line}", if number == 0 { "\n" } else { "" });
        }
        out
    }
}
