//! A headless browser, driven through the WebDriver protocol.

use std::env;
use std::io::{self, BufRead, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::skip::skip;

/// The key of an element's id.
const ELEMENT: &str = "element-6066-11e4-a52e-4f735466cecf";

/// Viewport and color scheme.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Look {
    /// The name used in file names of screenshots.
    pub(crate) name: &'static str,
    width: u32,
    height: u32,
    scheme: &'static str,
}

impl Look {
    /// The same look with another width.
    pub(crate) fn of_width(self, width: u32) -> Self {
        Self { width, ..self }
    }
}

/// Light and dark, on a desktop and on a phone.
pub(crate) const LOOKS: [Look; 4] = [
    Look { name: "light-wide", width: 1280, height: 900, scheme: "light" },
    Look { name: "dark-wide", width: 1280, height: 900, scheme: "dark" },
    Look { name: "light-phone", width: 390, height: 844, scheme: "light" },
    Look { name: "dark-phone", width: 390, height: 844, scheme: "dark" },
];

/// A browser and its driver, which exit when this is dropped.
pub(crate) struct Browser {
    _driver: Driver,
    /// The port of the driver.
    port: u16,
    /// The path of the session.
    session: String,
    _profile: tempfile::TempDir,
}

impl Drop for Browser {
    /// Ends the session, which stops the browser. Without a session, there is nothing to stop.
    fn drop(&mut self) {
        let _ = send(self.port, "DELETE", &self.session, &json!({}));
    }
}

/// The driver process.
struct Driver(Child);

impl Drop for Driver {
    fn drop(&mut self) {
        let _ = Command::new("kill").arg(self.0.id().to_string()).status();
        let _ = self.0.wait();
    }
}

/// Sends a WebDriver command to the driver, and returns the resulting value.
/// <https://www.w3.org/TR/webdriver2/#endpoints>
fn call(port: u16, method: &str, path: &str, body: &Value) -> Value {
    let mut answer = send(port, method, path, body).expect("the driver answers");
    assert!(answer["value"]["error"].is_null(), "{method} {path}: {answer}");
    answer["value"].take()
}

fn send(port: u16, method: &str, path: &str, body: &Value) -> io::Result<Value> {
    let body = body.to_string();
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    let length = body.len();
    write!(
        stream,
        "{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {length}\r\n\r\n{body}"
    )?;
    let mut answer = BufReader::new(stream);
    let mut length = 0;
    for line in answer.by_ref().lines() {
        let line = line?.to_lowercase();
        if let Some(number) = line.strip_prefix("content-length:") {
            length = number.trim().parse().map_err(io::Error::other)?;
        }
        if line.is_empty() {
            break;
        }
    }
    let mut body = vec![0; length];
    answer.read_exact(&mut body)?;
    Ok(serde_json::from_slice(&body)?)
}

/// The path of the first of these programs that is installed.
fn installed(names: &[&str]) -> Option<PathBuf> {
    let directories: Vec<PathBuf> = env::split_paths(&env::var_os("PATH")?).collect();
    let places = names.iter().flat_map(|name| directories.iter().map(move |dir| dir.join(name)));
    places.into_iter().find(|path| path.is_file())
}

impl Browser {
    /// Starts a browser, or prints a note and returns `None` if there is none.
    pub(crate) fn start() -> Option<Self> {
        let chromium = installed(&["chromium", "chromium-browser", "google-chrome"]);
        let (Some(chromium), Some(driver)) = (chromium, installed(&["chromedriver"])) else {
            skip("chromium and chromedriver");
            return None;
        };
        let attempt = |_| {
            let mut command = Command::new(&driver);
            command.arg("--port=0").stdout(Stdio::piped()).stderr(Stdio::null());
            let mut driver = Driver(command.spawn().expect("the driver starts"));
            let out = BufReader::new(driver.0.stdout.take().expect("it is piped"));
            let port = out.lines().map_while(Result::ok).find_map(|line| port(&line))?;
            Some((driver, port))
        };
        // The driver listens in both versions of IP, and exits if the port that it got in one is taken in the other.
        let (driver, port) = (0..5).find_map(attempt).expect("the driver names its port");
        let profile = tempfile::tempdir().expect("a temporary directory");
        let wanted =
            json!({ "capabilities": { "alwaysMatch": capabilities(&chromium, profile.path()) } });
        let session = call(port, "POST", "/session", &wanted);
        let session = format!("/session/{}", session["sessionId"].as_str().expect("a session"));
        Some(Self { _driver: driver, port, session, _profile: profile })
    }

    /// Posts a command about the session.
    fn post(&self, command: &str, body: &Value) -> Value {
        call(self.port, "POST", &format!("{}/{command}", self.session), body)
    }

    /// Finds an element, and returns its path.
    fn find(&self, css: &str) -> String {
        let found = self.post("element", &json!({ "using": "css selector", "value": css }));
        format!("element/{}", found[ELEMENT].as_str().expect(css))
    }

    /// Opens a page from disk, waits until it is drawn, and returns the time that took.
    pub(crate) fn open(&self, page: &Path) -> Duration {
        let begun = Instant::now();
        self.visit(&format!("file://{}", page.display()));
        self.until("document.querySelector('footer') !== null");
        begun.elapsed()
    }

    /// Goes to an address.
    pub(crate) fn visit(&self, url: &str) {
        self.post("url", &json!({ "url": url }));
    }

    /// Sets the viewport and the color scheme.
    pub(crate) fn look(&self, look: Look) {
        let Look { width, height, scheme, .. } = look;
        let metrics = json!({
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600
        });
        self.devtools("Emulation.setDeviceMetricsOverride", &metrics);
        // Scrollbars take space in the layout, but are invisible in screenshots.
        self.devtools("Emulation.setScrollbarsHidden", &json!({ "hidden": true }));
        let feature = json!({ "name": "prefers-color-scheme", "value": scheme });
        self.devtools("Emulation.setEmulatedMedia", &json!({ "features": [feature] }));
    }

    /// Saves the whole page as a PNG file.
    pub(crate) fn screenshot(&self, path: &Path) {
        let options = json!({ "format": "png", "captureBeyondViewport": true });
        let shot = self.devtools("Page.captureScreenshot", &options);
        std::fs::write(path, png(&shot)).expect("it is writable");
    }

    /// Saves the bounding box of these elements, with a small margin, as a PNG file.
    pub(crate) fn screenshot_of(&self, css: &str, path: &Path) {
        let around = format!(
            "(() => {{ const all = [...document.querySelectorAll('{css}')].map(one => one.getBoundingClientRect()); \
             const x = Math.max(Math.min(...all.map(one => one.left)) - 8, 0); \
             const y = Math.min(...all.map(one => one.top)) + scrollY - 8; \
             return {{ x, y, width: Math.max(...all.map(one => one.right)) + 8 - x, \
             height: Math.max(...all.map(one => one.bottom)) + scrollY + 8 - y, scale: 1 }}; }})()"
        );
        let clip = self.value(&around);
        let options = json!({ "format": "png", "captureBeyondViewport": true, "clip": clip });
        let shot = self.devtools("Page.captureScreenshot", &options);
        std::fs::write(path, png(&shot)).expect("it is writable");
    }

    /// Console messages, including errors and warnings, since the last call.
    pub(crate) fn console(&self) -> Vec<String> {
        let entries = self.post("se/log", &json!({ "type": "browser" }));
        entries.as_array().expect("a list").iter().map(ToString::to_string).collect()
    }

    /// The text of an element.
    pub(crate) fn text(&self, css: &str) -> String {
        let path = format!("{}/{}/text", self.session, self.find(css));
        call(self.port, "GET", &path, &json!({})).as_str().expect("it has text").to_owned()
    }

    /// Clicks an element.
    pub(crate) fn click(&self, css: &str) {
        self.post(&format!("{}/click", self.find(css)), &json!({}));
    }

    /// Types into an element.
    pub(crate) fn type_into(&self, css: &str, text: &str) {
        self.post(&format!("{}/value", self.find(css)), &json!({ "text": text }));
    }

    /// Clears an element, and types into it.
    pub(crate) fn type_anew(&self, css: &str, text: &str) {
        self.post(&format!("{}/clear", self.find(css)), &json!({}));
        self.type_into(css, text);
    }

    /// Selects an option by its value.
    pub(crate) fn select(&self, css: &str, value: &str) {
        self.click(&format!("{css} option[value='{value}']"));
    }

    /// Moves the mouse to an offset from the center of an element, and clicks there if `clicks`.
    pub(crate) fn point(&self, css: &str, (x, y): (i32, i32), clicks: bool) {
        let element = self.post("element", &json!({ "using": "css selector", "value": css }));
        let mut actions = vec![json!({ "type": "pointerMove", "x": x, "y": y, "origin": element })];
        if clicks {
            actions.extend(
                ["pointerDown", "pointerUp"].map(|what| json!({ "type": what, "button": 0 })),
            );
        }
        let mouse = json!({ "type": "pointer", "id": "mouse", "actions": actions });
        self.post("actions", &json!({ "actions": [mouse] }));
    }

    /// Evaluates a JavaScript expression on the page.
    pub(crate) fn value(&self, expression: &str) -> Value {
        let script = format!("return {expression}");
        self.post("execute/sync", &json!({ "script": script, "args": [] }))
    }

    /// Waits until an expression is true, for at most a minute.
    pub(crate) fn until(&self, expression: &str) {
        let deadline = Instant::now() + Duration::from_secs(60);
        while self.value(expression) != json!(true) {
            assert!(Instant::now() < deadline, "still not true: {expression}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    fn devtools(&self, command: &str, parameters: &Value) -> Value {
        self.post("goog/cdp/execute", &json!({ "cmd": command, "params": parameters }))
    }
}

fn port(line: &str) -> Option<u16> {
    line.split("successfully on port ").nth(1)?.trim_end_matches('.').trim().parse().ok()
}

fn capabilities(chromium: &Path, profile: &Path) -> Value {
    let profile = format!("--user-data-dir={}", profile.display());
    let options = [
        "--headless",
        // Chromium does not run as root with its sandbox, and only opens local pages here.
        "--no-sandbox",
        "--disable-gpu",
        "--disable-quic",
        "--disable-dev-shm-usage",
        "--no-first-run",
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        &profile,
    ];
    json!({
        "browserName": "chrome",
        "goog:chromeOptions": { "args": options, "binary": chromium },
        "goog:loggingPrefs": { "browser": "ALL" },
    })
}

/// Decodes a base64 screenshot.
fn png(shot: &Value) -> Vec<u8> {
    use base64::Engine as _;
    let data = shot["data"].as_str().expect("there is a picture");
    base64::engine::general_purpose::STANDARD.decode(data).expect("it is base64")
}
