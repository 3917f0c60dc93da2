//! Containers for tests, with Podman behind the name `docker`.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use super::shell::{Called, Shell};
use crate::skip::skip;

/// The programs of containers. Images are made from those of this machine, since none can be downloaded.
const NEEDED: [&str; 5] = ["podman", "runc", "iptables", "nft", "nsenter"];

/// Calls Podman, as machines without a daemon for containers need it.
const DOCKER: &str = r#"#!/bin/sh
export CONTAINERS_CONF=DIR/containers.conf
if [ "$1" = compose ]; then
    shift
    exec podman-compose --podman-path "$0" "$@" 2>> DIR/containers.log
fi
exec podman --storage-driver=vfs --cgroup-manager=cgroupfs --runtime=/usr/sbin/runc \
    --root=DIR/root --runroot=DIR/run --tmpdir=DIR/tmp "$@" 2>> DIR/containers.log
"#;
const LIMITS: &str =
    "[containers]\ndefault_ulimits = [\"nofile=4096:4096\", \"nproc=4096:4096\"]\n";

/// A directory with a program `docker`, whose containers are removed at the end.
pub(crate) struct Docker(pub(crate) Shell);

impl Docker {
    /// `None` if this machine cannot run containers.
    pub(crate) fn new() -> Option<Self> {
        if !rustix::process::geteuid().is_root() {
            skip("root");
            return None;
        }
        if let Some(missing) = NEEDED.into_iter().find(|program| which(program).is_none()) {
            skip(missing);
            return None;
        }
        let shell = Shell::new();
        let dir = shell.path("containers");
        fs::create_dir(&dir).expect("it is writable");
        shell.write("docker", DOCKER.replace("DIR", &dir.display().to_string()));
        shell.write("containers/containers.conf", LIMITS);
        let docker = Self(shell);
        docker.run("chmod +x docker");
        docker.make_root("probe");
        let probe = "docker run --rm --network none -v /usr:/usr:ro --rootfs $PWD/probe true";
        if let Err(why) = docker.try_run(probe) {
            skip(format!("a machine that can run containers: {why}"));
            return None;
        }
        Some(docker)
    }

    /// Makes the root directory of a container, which has the programs of this machine once /usr is mounted.
    pub(crate) fn make_root(&self, name: &str) -> PathBuf {
        let root = self.0.path(name);
        fs::create_dir(&root).expect("it is writable");
        for dir in ["bin", "sbin", "lib", "lib64"] {
            symlink(format!("usr/{dir}"), root.join(dir)).expect("it is writable");
        }
        root
    }

    /// Builds an image of these programs of this machine. `None` if there is no Compose.
    pub(crate) fn build_image(&self, tag: &str, programs: &[&str]) -> Option<()> {
        if which("podman-compose").is_none() {
            skip("podman-compose");
            return None;
        }
        let image = self.0.path("image");
        fs::create_dir_all(image.join("usr/bin")).expect("it is writable");
        for name in programs {
            let program = which(name).expect("it is there");
            fs::copy(&program, image.join("usr/bin").join(name)).expect("it is readable");
            for file in libraries(&program) {
                let copy = image.join(file.strip_prefix("/").expect("it is absolute"));
                fs::create_dir_all(copy.parent().expect("it has one")).expect("it is writable");
                fs::copy(&file, copy).expect("it is readable");
            }
        }
        self.0.write(
            "Containerfile",
            "FROM scratch\nENV PATH=/usr/bin\nADD image /\nWORKDIR /data\n",
        );
        self.run(&format!("docker build -q -t {tag} ."));
        Some(())
    }

    /// The search path, with this `docker` first.
    pub(crate) fn search_path(&self) -> String {
        format!("{}:{}", self.0.path("").display(), std::env::var("PATH").unwrap_or_default())
    }

    /// Runs a shell command, which must succeed. Returns its output.
    #[track_caller]
    pub(crate) fn run(&self, command: &str) -> String {
        self.try_run(command).unwrap_or_else(|why| panic!("{why}"))
    }

    /// Runs a shell command. Returns its output, or why it failed.
    pub(crate) fn try_run(&self, command: &str) -> Result<String, String> {
        let called = self.call(command);
        if called.code != Some(0) {
            return Err(format!("{command}: {called:?}\n{}", self.log()));
        }
        Ok(called.out)
    }

    /// Runs a shell command, however it ends.
    pub(crate) fn call(&self, command: &str) -> Called {
        let mut shell = Command::new("sh");
        shell.args(["-c", command]).current_dir(self.0.path("")).env("PATH", self.search_path());
        let output = shell.output().expect("there is a shell");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Called { code: output.status.code(), out: text(&output.stdout), err: text(&output.stderr) }
    }

    /// What Podman has printed to its standard error.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.0.path("containers/containers.log")).unwrap_or_default()
    }

    pub(crate) fn quorate(&self, arguments: &str) -> Output {
        let mut command = self.0.command(arguments);
        command.env("PATH", self.search_path()).output().expect("it starts")
    }

    /// Containers that are paused or killed.
    pub(crate) fn faulty(&self) -> String {
        self.run("docker ps -a --filter status=paused --filter status=exited -q")
    }
}

impl Drop for Docker {
    fn drop(&mut self) {
        // Other tests have networks, too.
        let _ = self.try_run(
            "networks=$(docker ps -a --format '{{.Networks}}' | sort -u); \
             docker rm -f -t 0 -a; docker network rm $networks; docker rmi -f -a",
        );
    }
}

pub(crate) fn which(program: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    std::env::split_paths(&path).map(|dir| dir.join(program)).find(|file| file.is_file())
}

/// The shared libraries of a program.
fn libraries(program: &Path) -> Vec<PathBuf> {
    let output = Command::new("ldd").arg(program).output().expect("there is ldd");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    text.split_whitespace().filter(|word| word.starts_with('/')).map(PathBuf::from).collect()
}
