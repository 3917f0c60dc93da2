//! `quorate serve`.

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use quorate_output::serve::Serving;
use serde_json::json;

use super::Exit;
use super::output::OutputArgs;

const EXAMPLES: &str = "Examples:
  quorate serve
      browse the runs in store/: list, comparisons, reports and live progress
  quorate serve --store nightly --listen 127.0.0.1:0
      another store, campaign or archive, on any free port
  quorate serve --listen 0.0.0.0:8017
      accessible from other machines, which can then read the whole store";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ServeArgs {
    /// Directory that contains the runs, or a campaign or an archive.
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,
    /// Address and port to listen on; port 0 selects a free port.
    #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:8017")]
    listen: SocketAddr,
    #[command(flatten)]
    output: OutputArgs,
}

/// Serves a store until Ctrl-C.
pub(super) fn serve(args: &ServeArgs) -> Result<Exit> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let serving = Serving::new(&args.store, args.listen).await?;
        let address = serving.address()?;
        let store = args.store.display();
        let whom = if address.ip().is_loopback() { "" } else { ", accessible from other machines" };
        args.output.print(
            || json!({ "address": format!("http://{address}/"), "store": args.store }),
            || format!("serving {store} at http://{address}/{whom}; Ctrl-C stops it\n"),
        )?;
        serving.run(async { drop(tokio::signal::ctrl_c().await) }).await?;
        Ok(Exit::AsExpected)
    })
}
