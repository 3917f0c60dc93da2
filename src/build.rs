//! The build script: finds the commit for `--version`, and lists the files of `workloads/` and `examples/` to build them in.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-env-changed=QUORATE_COMMIT");
    // A container is built from a copy of the source, without its repository.
    let given = env::var("QUORATE_COMMIT").ok().filter(|commit| !commit.is_empty());
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets it for build scripts"));
    let fixed = given.or_else(packaged_commit);
    // `main.rs` reads the commit from this log. Without one, it gets an empty file and the commit below.
    let no_log = out.join("no-log");
    if !no_log.exists() {
        fs::write(&no_log, "")?;
    }
    let log = if fixed.is_none() { git_log() } else { None };
    println!("cargo::rustc-env=QUORATE_GIT_LOG={}", log.unwrap_or(no_log).display());
    let commit = fixed.or_else(checked_out_commit);
    let commit: String = commit.as_deref().unwrap_or("unknown").chars().take(7).collect();
    println!("cargo::rustc-env=QUORATE_COMMIT={commit}");

    build_in("workloads", &["toml", "py", "yaml", "md"], &out)?;
    let extensions =
        ["toml", "py", "yaml", "yml", "txt", "cql", "cfg", "jsonl", "go", "mod", "sum"];
    build_in("examples", &extensions, &out)
}

/// Writes the table of the files in a folder that have these extensions.
fn build_in(folder: &str, extensions: &[&str], out: &Path) -> io::Result<()> {
    println!("cargo::rerun-if-changed={folder}");
    let mut files = Vec::new();
    list(Path::new(folder), extensions, &mut files)?;
    files.sort();
    let rows = files.iter().map(|path| {
        format!(
            "({path:?}, include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {path:?}))),\n"
        )
    });
    fs::write(out.join(format!("{folder}.rs")), format!("&[\n{}]\n", rows.collect::<String>()))
}

/// The commit that `cargo package` has recorded.
fn packaged_commit() -> Option<String> {
    let info = fs::read_to_string(".cargo_vcs_info.json").ok()?;
    Some(info.split_once("\"sha1\"")?.1.split('"').nth(1)?.to_owned())
}

fn checked_out_commit() -> Option<String> {
    let commit = git(&["rev-parse", "HEAD"])?;
    // The library is compiled again if these change, and then gets the commit of that time.
    println!("cargo::rerun-if-changed=src");
    println!("cargo::rerun-if-changed=checker/src");
    Some(commit)
}

/// The log of HEAD, which grows with every commit and checkout.
fn git_log() -> Option<PathBuf> {
    fs::canonicalize(git(&["rev-parse", "--git-path", "logs/HEAD"])?).ok()
}

fn git(arguments: &[&str]) -> Option<String> {
    // A copy of the source may lie within the repository of another project.
    if !Path::new(".git").exists() {
        return None;
    }
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn list(dir: &Path, extensions: &[&str], files: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let extension = path.extension().and_then(|extension| extension.to_str());
        if path.is_dir() {
            list(&path, extensions, files)?;
        } else if extension.is_some_and(|it| extensions.contains(&it)) {
            files.push(path.to_string_lossy().into_owned());
        }
    }
    Ok(())
}
