//! The build script: chooses the side of `os`.

use std::env;

fn main() {
    println!("cargo::rerun-if-env-changed=QUORATE_PORTABLE");
    println!("cargo::rustc-check-cfg=cfg(linux)");
    let is_portable = env::var("QUORATE_PORTABLE").is_ok_and(|value| value == "1");
    match env::var("CARGO_CFG_TARGET_OS").as_deref() {
        Ok("linux") if !is_portable => println!("cargo::rustc-cfg=linux"),
        Ok("windows") => println!(
            "cargo::error=Quorate needs Linux or macOS, so on Windows, run `wsl --install` and build it inside WSL."
        ),
        _ => {}
    }
}
