//! Python bindings for the checker. The interface is documented in `quorate.pyi`.

mod examine;
mod interruptible;
mod key;
mod options;
mod pickles;
mod result;
mod rows;
mod source;

use pyo3::create_exception;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use quorate_checker::{Assessment, Certificate, Property};

use examine::examine;
use interruptible::interruptible;
use key::KeyResult;
use options::{Options, word};
use result::CheckResult;
use source::Source;

create_exception!(
    quorate,
    QuorateError,
    PyValueError,
    "An error in a history, an option or a certificate, with its location and what would be valid."
);

#[expect(clippy::needless_pass_by_value, reason = "errors are handed over by map_err")]
fn refused(problem: impl ToString) -> PyErr {
    QuorateError::new_err(problem.to_string())
}

/// Checks a history: a file, or a table with one event per row.
///
/// >>> quorate.check("history.jsonl").verdict
/// 'valid'
#[expect(clippy::too_many_arguments, reason = "Python names its arguments")]
#[pyfunction]
#[pyo3(signature = (
    source,
    *,
    model = None,
    initial = None,
    failed_cas = "ignore",
    nil_read = "value",
    allow_internal_anomalies = false,
    version_order = None,
    key_order = None,
    budget = None,
    condition = "linearizable",
))]
fn check(
    py: Python<'_>,
    source: &Bound<'_, PyAny>,
    model: Option<&str>,
    initial: Option<&Bound<'_, PyAny>>,
    failed_cas: &str,
    nil_read: &str,
    allow_internal_anomalies: bool,
    version_order: Option<String>,
    key_order: Option<&str>,
    budget: Option<&str>,
    condition: &str,
) -> PyResult<CheckResult> {
    let mut options = Options::new(model, initial, failed_cas, nil_read, budget, condition)?;
    options.reading.allow_internal_anomalies = allow_internal_anomalies;
    options.reading.version_order = version_order;
    options.reading.key_order = key_order.map(|order| word("key_order", order)).transpose()?;
    let source = Source::of(source, &options.reading)?;
    let checked = interruptible(py, move |cancel| {
        let loaded = source.load(&options.reading)?;
        examine(&loaded, &options, cancel)
    })??;
    CheckResult::new(py, checked)
}

/// Verifies a certificate against its history, and returns the verdict that it proves. Raises QuorateError if the
/// certificate is invalid.
///
/// >>> quorate.verify("history.jsonl", quorate.check("history.jsonl").certificate())
/// 'valid'
#[pyfunction]
fn verify(py: Python<'_>, source: &Bound<'_, PyAny>, certificate: &str) -> PyResult<&'static str> {
    let certificate = Certificate::read(certificate.as_bytes()).map_err(refused)?;
    let reading = certificate.reading.to_reading();
    let source = Source::of(source, &reading)?;
    interruptible(py, move |_| {
        let loaded = source.load(&reading)?;
        let verified = loaded.recorded.verify(&certificate);
        let property = certificate.isolation.map_or(Property::Specification, Property::Isolation);
        let assessment = loaded.assess(Assessment::of_certificate(&certificate), property);
        verified
            .map(|_| assessment.conclusion().verdict().name())
            .map_err(|rejection| refused(format_args!("the certificate is rejected: {rejection}")))
    })?
}

/// Merges the results of partitions, each of which has different keys.
///
/// >>> quorate.merge(quorate.check(rows) for rows in partitions).verdict
/// 'valid'
#[pyfunction]
fn merge(results: &Bound<'_, PyAny>) -> PyResult<CheckResult> {
    let parts: Vec<Bound<'_, CheckResult>> = results
        .try_iter()?
        .map(|result| Ok(result?.cast_into::<CheckResult>()?))
        .collect::<PyResult<_>>()?;
    CheckResult::merge(results.py(), parts.iter().map(Bound::get))
}

/// Checks client histories, with a proof for every verdict.
#[pymodule]
fn quorate(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add("QuorateError", module.py().get_type::<QuorateError>())?;
    module.add_class::<CheckResult>()?;
    module.add_class::<KeyResult>()?;
    module.add_function(wrap_pyfunction!(check, module)?)?;
    module.add_function(wrap_pyfunction!(verify, module)?)?;
    module.add_function(wrap_pyfunction!(merge, module)?)
}
