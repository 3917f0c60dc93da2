//! The `quorate` command.

fn main() -> std::process::ExitCode {
    quorate::limit_arenas();
    quorate::cli::main()
}
