//! The resources of a module of Terraform, with the values that its own files determine. Any other value is unknown.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Arc;

use hcl_edit::Span as _;
use hcl_edit::expr::{Expression, FuncCall, ObjectKey, Traversal, TraversalOperator};
use hcl_edit::structure::{Block, Body};
use hcl_edit::template::Element;

use super::tree::{Kind, Tree};

/// Locals may refer to each other in circles, or double in size with each step.
const DEPTH_MAX: usize = 40;
const STEPS_MAX: usize = 200_000;
const TEXT_MAX: usize = 1 << 16;

/// A resource, or the call of a module.
#[derive(Debug, Clone)]
pub(crate) struct Resource {
    /// Its type, or the source of the module.
    pub(crate) kind: String,
    pub(crate) name: String,
    /// Its attributes and blocks. A reference to another resource is the text `TYPE.NAME`.
    pub(crate) body: Tree,
    /// Whether a variable has given it a value. Whoever applies the module may set another.
    pub(crate) uses_variables: bool,
}

pub(super) struct Source<'a> {
    path: Arc<str>,
    text: &'a str,
    body: Body,
}

impl<'a> Source<'a> {
    pub(super) fn parse(path: &str, text: &'a str) -> Result<Self, String> {
        let body = hcl_edit::parser::parse_body(text).map_err(|error| {
            format!("{path}:{}: this is no valid HCL: {}", error.location().line(), error.message())
        })?;
        Ok(Self { path: path.into(), text, body })
    }

    fn place(&self, span: Option<std::ops::Range<usize>>) -> Tree {
        let before = self.text.get(..span.map_or(0, |span| span.start)).unwrap_or_default();
        Tree {
            path: Arc::clone(&self.path),
            line: before.matches('\n').count() + 1,
            kind: Kind::Unknown,
        }
    }

    fn is_values(&self) -> bool {
        self.path.ends_with("tfvars")
    }
}

/// What names stand for in a module.
struct Scope<'a> {
    /// By `var` or `local`, and by name.
    known: BTreeMap<(&'static str, &'a str), (&'a Source<'a>, &'a Expression)>,
    each: Option<(String, Tree)>,
    uses_variables: Cell<bool>,
    depth: Cell<usize>,
    steps: Cell<usize>,
}

fn label(block: &Block, place: usize) -> &str {
    block.labels.get(place).map_or("", |label| label.as_str())
}

/// The resources in the files of one folder that are of interest, by their type or source.
pub(super) fn resources(sources: &[Source<'_>], is_wanted: impl Fn(&str) -> bool) -> Vec<Resource> {
    let blocks =
        || sources.iter().flat_map(|source| source.body.blocks().map(move |block| (source, block)));
    let mut known = BTreeMap::new();
    for (source, block) in blocks() {
        for attribute in block.body.attributes() {
            match (block.ident.as_str(), attribute.key.as_str()) {
                ("variable", "default") => {
                    known.insert(("var", label(block, 0)), (source, &attribute.value))
                }
                ("locals", name) => known.insert(("local", name), (source, &attribute.value)),
                _ => None,
            };
        }
    }
    for source in sources.iter().filter(|source| source.is_values()) {
        // Terraform only reads these by itself. Any other may replace a default, or not.
        let is_read =
            source.path.ends_with("terraform.tfvars") || source.path.ends_with(".auto.tfvars");
        for attribute in source.body.attributes() {
            let name = ("var", attribute.key.as_str());
            if is_read {
                known.insert(name, (source, &attribute.value))
            } else {
                known.remove(&name)
            };
        }
    }
    let mut scope =
        Scope { known, each: None, uses_variables: false.into(), depth: 0.into(), steps: 0.into() };
    let mut all = Vec::new();
    for (source, block) in blocks() {
        let value = |scope: &Scope<'_>, name| {
            block
                .body
                .get_attribute(name)
                .map(|it| scope.value(source, &it.value))
                .unwrap_or_default()
        };
        let (kind, name) = match block.ident.as_str() {
            "resource" => (label(block, 0).to_owned(), label(block, 1)),
            "module" => (value(&scope, "source").text().to_owned(), label(block, 0)),
            _ => continue,
        };
        scope.each = None;
        scope.uses_variables.set(false);
        // The module that a path names may be outside the repository, but its inputs tell what it creates.
        let is_local =
            kind.starts_with('.') && block.body.get_attribute("number_of_broker_nodes").is_some();
        if !(is_wanted(&kind) || is_local) || value(&scope, "count").is("0") {
            continue;
        }
        let over = value(&scope, "for_each");
        let items = over.items().iter().map(|item| (item.text().to_owned(), item.clone()));
        let mut turns: Vec<_> = over.entries().iter().cloned().chain(items).map(Some).collect();
        turns.extend((!over.exists() || over.is_unknown()).then_some(None));
        for each in turns {
            let name =
                each.as_ref().map_or_else(|| name.to_owned(), |(key, _)| format!("{name}[{key}]"));
            scope.each = each;
            let body = scope.block(source, block);
            all.push(Resource {
                kind: kind.clone(),
                name,
                body,
                uses_variables: scope.uses_variables.get(),
            });
        }
    }
    all
}

impl Scope<'_> {
    fn block(&self, source: &Source<'_>, block: &Block) -> Tree {
        let attributes = block
            .body
            .attributes()
            .map(|it| (it.key.as_str().to_owned(), self.value(source, &it.value)));
        let blocks = block.body.blocks().map(|inner| match inner.ident.as_str() {
            "dynamic" => (label(inner, 0).to_owned(), source.place(inner.span())),
            name => (name.to_owned(), self.block(source, inner)),
        });
        source.place(block.span()).with(Kind::Map(attributes.chain(blocks).collect()))
    }

    fn value(&self, source: &Source<'_>, expression: &Expression) -> Tree {
        self.steps.set(self.steps.get() + 1);
        if self.depth.get() > DEPTH_MAX || self.steps.get() > STEPS_MAX {
            return source.place(None);
        }
        self.depth.set(self.depth.get() + 1);
        let place = source.place(expression.span());
        let value = self.evaluate(source, expression, &place);
        self.depth.set(self.depth.get() - 1);
        value.unwrap_or(place)
    }

    fn evaluate(&self, source: &Source<'_>, expression: &Expression, place: &Tree) -> Option<Tree> {
        Some(match expression {
            Expression::Null(_) => place.with(Kind::Missing),
            Expression::Bool(truth) => place.with_text(&truth.value().to_string()),
            Expression::Number(number) => place.with_text(&number.value().to_string()),
            Expression::String(text) => place.with_text(text.value()),
            Expression::Array(items) => {
                place.with(Kind::List(items.iter().map(|item| self.value(source, item)).collect()))
            }
            Expression::Object(entries) => {
                let name = |key: &ObjectKey| match key {
                    ObjectKey::Ident(name) => name.as_str().to_owned(),
                    ObjectKey::Expression(name) => self.value(source, name).text().to_owned(),
                };
                place.with(Kind::Map(
                    entries
                        .iter()
                        .map(|(key, value)| (name(key), self.value(source, value.expr())))
                        .collect(),
                ))
            }
            Expression::StringTemplate(parts) => {
                place.with_text(&self.joined(source, parts.iter())?)
            }
            Expression::HeredocTemplate(text) => Tree {
                line: place.line + 1,
                ..place.with(Kind::Block(self.joined(source, text.template.iter())?.into()))
            },
            Expression::Parenthesis(inner) => self.value(source, inner.inner()),
            Expression::Conditional(choice) => {
                let holds = self.value(source, &choice.cond_expr).truth("").ok()??;
                self.value(source, if holds { &choice.true_expr } else { &choice.false_expr })
            }
            Expression::FuncCall(call) => self.call(source, call, place)?,
            Expression::Traversal(path) => self.traverse(source, path, place)?,
            _ => return None,
        })
    }

    /// The text of a template, with `${}` for each part that is unknown.
    fn joined<'e>(
        &self,
        source: &Source<'_>,
        parts: impl Iterator<Item = &'e Element>,
    ) -> Option<String> {
        let part = |part: &Element| match part {
            Element::Literal(text) => Some(text.value().clone()),
            Element::Interpolation(inner) => {
                let value = self.value(source, &inner.expr);
                Some(if value.is_unknown() { "${}" } else { value.text() }.to_owned())
            }
            Element::Directive(_) => None,
        };
        parts.map(part).collect::<Option<String>>().filter(|text| text.len() <= TEXT_MAX)
    }

    fn call(&self, source: &Source<'_>, call: &FuncCall, place: &Tree) -> Option<Tree> {
        let arguments: Vec<Tree> =
            call.args.iter().map(|argument| self.value(source, argument)).collect();
        let first = arguments.first().filter(|_| !arguments.iter().any(Tree::is_unknown))?;
        match call.name.name.as_str() {
            "toset" | "tolist" | "tomap" | "tostring" | "tonumber" | "trimspace" => {
                Some(first.clone())
            }
            "length" if first.text().is_empty() => {
                Some(place.with_text(&(first.items().len() + first.entries().len()).to_string()))
            }
            "merge" => {
                let all: BTreeMap<String, Tree> =
                    arguments.iter().flat_map(Tree::entries).cloned().collect();
                Some(place.with(Kind::Map(all.into_iter().collect())))
            }
            "lookup" => Some(
                first
                    .get(arguments.get(1)?.text())
                    .or(arguments.get(2).cloned().unwrap_or_default()),
            ),
            _ => None,
        }
    }

    fn traverse(&self, source: &Source<'_>, path: &Traversal, place: &Tree) -> Option<Tree> {
        let (root, (first, rest)) =
            (path.expr.as_variable()?.as_str(), path.operators.split_first()?);
        let TraversalOperator::GetAttr(name) = first.value() else { return None };
        let mut value = match (root, name.as_str()) {
            ("each", "key") => place.with_text(&self.each.as_ref()?.0),
            ("each", "value") => self.each.as_ref()?.1.clone(),
            ("var" | "local", name) => {
                let (source, expression) = self.known.get(&(if root == "var" { "var" } else { "local" }, name))?;
                self.uses_variables.set(self.uses_variables.get() || root == "var");
                self.value(source, expression)
            }
            (_, name) if rest.last().is_some_and(|it| matches!(it.value(), TraversalOperator::GetAttr(it) if it.as_str() == "arn")) => {
                return Some(place.with_text(&format!("{root}.{name}")));
            }
            _ => return None,
        };
        for step in rest {
            value = match step.value() {
                TraversalOperator::GetAttr(name) => value.get(name.as_str()),
                TraversalOperator::Index(index) => {
                    let index = self.value(source, index);
                    index
                        .text()
                        .parse()
                        .ok()
                        .and_then(|at: usize| value.items().get(at).cloned())
                        .unwrap_or_else(|| value.get(index.text()))
                }
                _ => return None,
            };
            // The type of a variable may give an attribute a default.
            if !value.exists() {
                return None;
            }
        }
        Some(value)
    }
}
