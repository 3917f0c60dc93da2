//! The client of a server whose HTTP requests the workload gives as templates.

use std::fmt::Write as _;
use std::sync::Arc;

use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue, LOCATION};
use hyper::{HeaderMap, Request as HttpRequest, Uri};
use quorate_harness::client::{Action, Client, KnownError, Operation, Request, Response};
use quorate_harness::object::Returns;
use quorate_harness::protocol::NodeId;
use quorate_harness::protocol::promise::Condition;
use serde_json::Value as Json;

use crate::cluster::http::{Http, NoAnswer};
use crate::cluster::own_server::{
    HttpApi, Redirects, RequestTemplate, ResponsePattern, filled_by, variables_in,
};
use crate::cluster::secrets::Secrets;
use crate::cluster::spec::ClusterSpec;
use crate::driver::{AnyClient, Cluster, Member};
use crate::own_server::DIFFERS;
use crate::own_server::functions::{self, Message};
mod context;

/// Nodes that disagree about their leader may send a client in a circle.
const REDIRECTS_MAX: usize = 3;

static REDIRECTED: KnownError =
    KnownError::fail("", "redirected", "the node refers the client to another one");

/// The state of a register or a queue refuses no write, so this is no correct refusal, and no service.
static DECLINED: KnownError = KnownError::fail("", "failed", "the workload lists it as rejected");

pub fn client(cluster: &Arc<Cluster>, api: Arc<HttpApi>) -> AnyClient {
    AnyClient::new(Templated::new(cluster, api))
}

struct Templated {
    cluster: Arc<Cluster>,
    api: Arc<HttpApi>,
    /// The variables of the settings.
    settings: Vec<(&'static str, String)>,
    /// By node.
    connections: Vec<Http>,
    /// That of the last request, if it was a read.
    context: Json,
}

impl Templated {
    fn new(cluster: &Arc<Cluster>, api: Arc<HttpApi>) -> Self {
        let connections = cluster.ids().map(|_| Http::default()).collect();
        Self {
            cluster: Arc::clone(cluster),
            api,
            settings: cluster.spec().variables(),
            connections,
            context: Json::Null,
        }
    }

    async fn send(
        &mut self,
        mut node: NodeId,
        (process, operation): (u32, Operation),
        message: &Message,
        template: &RequestTemplate,
    ) -> Result<Response, NoAnswer> {
        let context = (operation.action != Action::Read).then_some(self.context.take());
        let context = context.unwrap_or_default();
        let values = Values {
            message,
            process,
            settings: &self.settings,
            secrets: &self.cluster.spec().secrets,
        };
        let mut path =
            values.fill(&template.path, context::in_path, &|| context::in_path(&context));
        let in_body = || context::in_body(&context, &template.body);
        let body = values.fill(&template.body, Json::to_string, &in_body);
        for _ in 0..=REDIRECTS_MAX {
            let mut request = HttpRequest::builder().method(template.method.clone()).uri(&path);
            for (name, value) in &self.api.headers {
                if !context.is_null() || variables_in(value).all(|name| name != "CONTEXT") {
                    let is_login = AUTHORIZATION == name.as_str();
                    request = request.header(name, values.fill_header(value, is_login, &context));
                }
            }
            let has_type = request.headers_ref().is_some_and(|all| all.contains_key(CONTENT_TYPE));
            if body.starts_with(['{', '[']) && !has_type {
                request = request.header(CONTENT_TYPE, "application/json");
            }
            let server = self.cluster.node(node).endpoint(0);
            let connection = &mut self.connections[usize::from(node)];
            let (answer, headers) = connection.exchange(server, request, body.clone()).await?;
            let said = String::from_utf8_lossy(&answer.body);
            let location = headers.get(LOCATION).and_then(|location| location.to_str().ok());
            // After 303, the request has been carried out.
            let target = if let Some(location) =
                location.filter(|_| matches!(answer.status, 301 | 302 | 307 | 308))
            {
                if self.api.redirects == Redirects::Never {
                    break;
                }
                let Some(target) = self.target(node, location) else {
                    let text = format!("{} to {location}, which is no node", answer.status);
                    return Ok(Response::Error(
                        self.cluster.spec().meaning(&KnownError::UNKNOWN, &text),
                    ));
                };
                target
            } else {
                let spec = self.cluster.spec();
                let response = meaning(&self.api, spec, (operation, message), answer.status, &said);
                match self.leader_in(&response, &said).filter(|leader| *leader != node) {
                    Some(leader) => (leader, path),
                    None => return Ok(self.keep_context(response, &headers, &said)),
                }
            };
            if target.0 != node {
                let _ = self.cluster.spec().observed.was_redirected.set(());
            }
            (node, path) = target;
        }
        Ok(Response::error(&REDIRECTED))
    }

    /// A read that has found values, but no context that can be passed on, is malformed.
    fn keep_context(&mut self, response: Response, headers: &HeaderMap, body: &str) -> Response {
        let place = self.api.context.as_ref().filter(|_| self.cluster.spec().keeps_siblings());
        let Some((place, siblings)) = place.zip(functions::siblings_in(&response)) else {
            return response;
        };
        match context::find(place, headers, body)
            .filter(|found| HeaderValue::try_from(context::in_header(found)).is_ok())
        {
            Some(found) => self.context = found,
            None if siblings.is_empty() => {}
            None => {
                let body = self.cluster.spec().secrets.mask().text(body.trim());
                return Response::malformed(&format!("{body} (no context at `{place}`)"));
            }
        }
        response
    }

    /// The node that a response names. Unless the request has failed for certain, repeating it could apply it twice.
    fn leader_in(&self, response: &Response, body: &str) -> Option<NodeId> {
        let (Redirects::ByBody(pointer), Response::Error(error)) = (&self.api.redirects, response)
        else {
            return None;
        };
        let named = context::in_header(serde_json::from_str::<Json>(body).ok()?.pointer(pointer)?);
        let host = named.rsplit("//").next()?.split([':', '/']).next()?;
        let is_named = |id: &NodeId| {
            let member = self.cluster.node(*id);
            [member.name.clone(), member.ip.to_string(), (id + 1).to_string()]
                .iter()
                .any(|name| name == host)
        };
        self.cluster.ids().find(is_named).filter(|_| error.is_definite())
    }

    /// The node and the path of a redirect; `None` if it leads out of the cluster.
    fn target(&self, from: NodeId, location: &str) -> Option<(NodeId, String)> {
        let uri: Uri = location.parse().ok()?;
        let is_at = |member: &Member, host| {
            (member.name == host || member.ip.to_string() == host)
                && member.port == Some(uri.port_u16().unwrap_or(80))
        };
        let node = match uri.host() {
            None => from,
            Some(host) => self.cluster.ids().find(|id| is_at(self.cluster.node(*id), host))?,
        };
        Some((node, uri.path_and_query()?.to_string()))
    }
}

impl Client for Templated {
    async fn invoke(&mut self, Request { node, operation, process }: Request) -> Response {
        let api = Arc::clone(&self.api);
        let Some(message) = Message::of(self.cluster.spec(), operation) else {
            return Response::Unavailable;
        };
        let name = match operation.action {
            Action::Cas { expected: None, .. } => functions::CREATE,
            _ => message.name,
        };
        let Some(template) = api.templates.get(name) else { return Response::Unavailable };
        match self.send(node, (process, operation), &message, template).await {
            Ok(response) => response,
            Err(NoAnswer::Refused) => Response::Refused,
            Err(NoAnswer::Broken) => Response::ConnectionLost,
        }
    }

    fn disconnect(&mut self) {
        self.connections.iter_mut().for_each(Http::close);
    }
}

/// What the variables of one request stand for.
struct Values<'a> {
    message: &'a Message,
    process: u32,
    settings: &'a [(&'static str, String)],
    secrets: &'a Secrets,
}

impl Values<'_> {
    /// `argument` writes an argument of the operation.
    fn fill(
        &self,
        template: &str,
        argument: fn(&Json) -> String,
        context: &dyn Fn() -> String,
    ) -> String {
        filled_by(template, |name, text| self.append(name, text, argument, context))
    }

    /// In a login, `$TOKEN` is the secret even if the operation has a fencing token.
    fn fill_header(&self, template: &str, is_login: bool, context: &Json) -> String {
        filled_by(template, |name, text| match self.secret(name).filter(|_| is_login) {
            Some(secret) => text.write_str(secret).ok(),
            None => self.append(name, text, Json::to_string, &|| context::in_header(context)),
        })
    }

    fn append(
        &self,
        name: &str,
        text: &mut String,
        argument: fn(&Json) -> String,
        context: &dyn Fn() -> String,
    ) -> Option<()> {
        let setting = || self.settings.iter().find(|(known, _)| *known == name);
        match (argument_of(self.message, name), name) {
            // Only a choice of the user's own operation is a string, and it needs no escape.
            (Some(Json::String(word)), _) => text.write_str(word),
            (Some(value), _) => text.write_str(&argument(value)),
            (None, "PROCESS") => write!(text, "{}", self.process),
            (None, "CONTEXT") => text.write_str(&context()),
            _ => {
                text.write_str(setting().map(|(_, it)| it.as_str()).or_else(|| self.secret(name))?)
            }
        }
        .ok()
    }

    fn secret(&self, name: &str) -> Option<&str> {
        self.secrets.variables().find(|(known, _)| *known == name).map(|(_, value)| value)
    }
}

/// The argument of an operation that a template names in capitals.
fn argument_of<'m>(message: &'m Message, variable: &str) -> Option<&'m Json> {
    // A header may have a variable of the environment whose name differs only in case.
    let is_capital = !variable.contains(char::is_lowercase);
    let mut all = message.arguments.iter().filter(|_| is_capital);
    all.find(|(name, _)| name.eq_ignore_ascii_case(variable)).map(|(_, value)| value)
}

/// Interprets a response. Whatever the workload does not explain has an unknown outcome.
pub fn meaning(
    api: &HttpApi,
    spec: &ClusterSpec,
    (operation, message): (Operation, &Message),
    status: u16,
    body: &str,
) -> Response {
    let said = format!("{status} {}", body.trim());
    // A server may quote the token that it refuses.
    let text = spec.secrets.mask().text(&said);
    let is_among = |patterns: &[ResponsePattern]| patterns.iter().any(|it| it.matches(&said));
    let unknown = |text: &str| Response::error(KnownError::UNKNOWN.with_text(text));
    let malformed = |text: &str| match message.returns() {
        Returns::Value if operation.action == Action::Read => Response::malformed(text),
        _ => message.malformed(text),
    };
    // Only this status claims that the body is the result.
    let wrong = || if status == 200 { message.wrong_form(&text) } else { malformed(&text) };
    let read = |json: &Json| message.response(spec, operation, json).unwrap_or_else(wrong);
    let is_read = message.returns().may_be_missing();
    let at = |pointer: &String| {
        context::select(
            &serde_json::from_str(body).ok()?,
            &filled_by(pointer, |name, text| write!(text, "{}", argument_of(message, name)?).ok()),
        )
    };
    let siblings = api.siblings.as_ref().and_then(at);
    let has_several = || {
        siblings.clone().or_else(|| at(api.value.as_ref()?)).is_some_and(|all| all.get(1).is_some())
    };
    // 300 is "Multiple Choices", and 409 is "Conflict".
    let is_success = (200..300).contains(&status)
        || is_read && spec.keeps_siblings() && (status == 300 || status == 409 && has_several());
    match (operation.action, spec.classified(&said)) {
        (Action::Cas { .. }, _) if is_among(&api.differs) => Response::error(&DIFFERS),
        (_, Some(error)) => Response::Error(error),
        _ if message.may_be_rejected() && is_among(&api.rejected) => Response::REJECTED,
        _ if is_read && is_among(&api.missing) => read(&Json::Null),
        (Action::Delete, _) if is_among(&api.missing) => deleted_nothing(spec),
        // A read has no effect anyway, and a list of siblings may come with such a status.
        _ if api.lists_rejections && !is_read && is_among(&api.rejected) => {
            Response::error(DECLINED.with_text(&text))
        }
        _ if !is_success => unknown(&text),
        _ if !is_read && !api.ok.is_empty() && !is_among(&api.ok) && message.call.is_some() => {
            unknown(&text)
        }
        _ if message.call.is_none() => read(&whole(body)),
        // A change need not have a result.
        _ if message.returns() == Returns::OfOwnChange => {
            let all = || (!body.trim().is_empty()).then(|| whole(body));
            read(&api.value.as_ref().map_or_else(all, at).unwrap_or_default())
        }
        // Two empty bodies would be the same identifier.
        _ if message.returns() == Returns::Anything && body.trim().is_empty() => malformed(&text),
        _ if message.returns() != Returns::Nothing => {
            let found = match &api.value {
                Some(pointer)
                    if siblings.as_ref().and_then(Json::as_array).is_none_or(Vec::is_empty) =>
                {
                    at(pointer).or(siblings)
                }
                _ => siblings.or_else(|| Some(whole(body))),
            };
            let no_value = || match serde_json::from_str::<Json>(body) {
                Ok(_) => format!("{text} (no value at the pointer in `value`)"),
                Err(_) => format!("{text} (not JSON)"),
            };
            match found.as_ref().map(read) {
                // This may be an error, a lost key or a corrupt document. Only the workload can say which.
                None if matches!(status, 200 | 300) => malformed(&no_value()),
                None => unknown(&no_value()),
                // A status such as 202 does not claim that its body is the value.
                Some(found) if status != 200 && found.corrupt_value().is_some() => malformed(&text),
                Some(found) => found,
            }
        }
        _ => read(&Json::Null),
    }
}

/// A body as JSON, or else as a string.
fn whole(body: &str) -> Json {
    serde_json::from_str(body).unwrap_or_else(|_| body.trim().into())
}

/// The response to a delete that has found no key. Some stores record it all the same, and others do not. That only makes no
/// difference if all operations have one order.
fn deleted_nothing(spec: &ClusterSpec) -> Response {
    let is_leaderless = spec.server.as_ref().is_some_and(|server| server.is_leaderless);
    if spec.declared() == Condition::Linearizable && !is_leaderless {
        Response::Written
    } else {
        Response::error(&functions::NOT_FOUND)
    }
}
