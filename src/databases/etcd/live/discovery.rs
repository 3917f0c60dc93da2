//! What a member of etcd reports about its cluster.

use std::io::{self, ErrorKind};

use hyper::Request;
use serde_json::{Value as Json, json};

use super::log_in;
use crate::cluster::endpoint::Endpoint;
use crate::cluster::http::{Answer, Http};
use crate::cluster::setup::{Peer, View};
use crate::model::topology::Role;

/// The codes of gRPC that mean that the login or its rights are wrong.
const REFUSALS: [u64; 4] = [3, 7, 9, 16];

pub(super) async fn describe(server: Endpoint) -> io::Result<View> {
    // This also shows what is wrong with TLS, which an HTTP client takes for a refused connection.
    drop(server.connect().await?);
    let request = Request::builder().uri("/version");
    let answer = Http::default().send(server.clone(), request, String::new()).await;
    let answer = answer.map_err(|_| server.silent())?;
    let version = answer.json().and_then(|json| Some(json["etcdserver"].as_str()?.to_owned()));
    let version = version.ok_or_else(|| {
        io::Error::new(ErrorKind::InvalidData, format!("expected etcd, found {}", answer.text()))
    })?;
    let mut http = log_in(&server).await?;
    let mut ask = async |path| {
        document(&http.post(server.clone(), path, &json!({})).await.map_err(io::Error::other)?)
    };
    // Some versions tell the status only to root, and a learner does not list the members.
    match (ask("/v3/maintenance/status").await, ask("/v3/cluster/member/list").await) {
        (Err(error), Err(_)) => Err(error),
        (status, list) => {
            Ok(view(&version, &status.unwrap_or_default(), &list.unwrap_or_default()))
        }
    }
}

/// The document of a response, or an error that says what is missing.
pub(super) fn document(answer: &Answer) -> io::Result<Json> {
    let (json, text) = (answer.json(), answer.text());
    let (kind, problem) = match (answer.status, json) {
        (200, Some(json)) => return Ok(json),
        (404, _) => (
            ErrorKind::Unsupported,
            "the JSON gateway is off; expected `enable-grpc-gateway: true`".to_owned(),
        ),
        (400, None) if text.contains("CommonName") => (
            ErrorKind::Unsupported,
            "with users, the JSON gateway refuses client certificates that have a common name; expected one without, \
             and a user with a password"
                .to_owned(),
        ),
        (_, Some(json)) if json["code"].as_u64().is_some_and(|code| REFUSALS.contains(&code)) => {
            (ErrorKind::PermissionDenied, json["message"].as_str().map_or(text, str::to_owned))
        }
        _ => (ErrorKind::Other, format!("expected JSON, found {text}")),
    };
    Err(io::Error::new(kind, problem))
}

/// An identifier as `etcdctl` prints it.
fn id(json: &Json) -> String {
    let number = json.as_str().and_then(|text| text.parse::<u64>().ok());
    number.map(|number| format!("{number:x}")).unwrap_or_default()
}

fn view(version: &str, status: &Json, list: &Json) -> View {
    let header = if status.is_null() { &list["header"] } else { &status["header"] };
    let mut view = View::new("etcd", version, &id(&header["member_id"]));
    view.cluster = id(&header["cluster_id"]);
    let Some(members) = list["members"].as_array() else {
        view.is_partial = true;
        view.notes.push("This member does not list the others; a voter does.".to_owned());
        return view;
    };
    view.rule = Some("etcd");
    for member in members {
        let urls = member["clientURLs"].as_array().into_iter().flatten().filter_map(Json::as_str);
        let addresses = urls.filter_map(|url| Some(url.split_once("://")?.1.trim_end_matches('/')));
        let is_local = |address: &&str| {
            ["127.", "localhost", "[::1]"].iter().any(|host| address.starts_with(host))
        };
        let name = member["name"].as_str().unwrap_or_default();
        let mut peer =
            Peer::new(&id(&member["ID"]), name, addresses.min_by_key(is_local).unwrap_or_default());
        // A member has no name before it has started.
        peer.is_up = name.is_empty().then_some(false);
        if member["isLearner"] == true {
            peer.node.roles = vec![Role::Learner];
        }
        view.members.push(peer);
    }
    view.members.sort_by(|one, other| one.node.name.cmp(&other.node.name));
    view
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_have_their_roles_and_an_address_for_other_hosts() {
        let list = json!({
            "header": { "cluster_id": "255", "member_id": "17" },
            "members": [
                { "ID": "18", "name": "b", "clientURLs": ["https://[fd00::2]:2379"], "isLearner": true },
                { "ID": "17", "name": "a", "clientURLs": ["http://localhost:2379", "http://10.0.0.1:4001"] },
                { "ID": "19" },
            ],
        });
        let view = view("3.7.5", &Json::Null, &list);
        assert_eq!((&view.cluster[..], &view.own[..]), ("ff", "11"));
        let members = view.members.iter();
        let members =
            members.map(|peer| (&peer.host[..], peer.port, peer.is_up, peer.node.roles[0]));
        assert!(members.eq([
            ("", None, Some(false), Role::Voter),
            ("10.0.0.1", Some(4001), None, Role::Voter),
            ("fd00::2", Some(2379), None, Role::Learner),
        ]));
    }
}
