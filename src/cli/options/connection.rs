//! The options for a cluster that already runs.

use std::path::PathBuf;

use clap::{ArgMatches, Args};
use quorate_commands::prepare::fit::AllowFull;
use quorate_commands::request::connection::TlsOptions;
use quorate_commands::request::containers::{ContainerOptions, LocationOptions};
use quorate_harness::support::time::Nanos;

#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct TlsArgs {
    /// Connect with TLS, and trust the certificates in this PEM file.
    #[arg(id = "tls_ca", long = "tls-ca", value_name = "FILE")]
    pub(in crate::cli) ca: Option<PathBuf>,
    /// PEM file with the certificate of clients, if the cluster requires one.
    #[arg(
        id = "tls_cert",
        long = "tls-cert",
        value_name = "FILE",
        requires = "tls_ca",
        requires = "tls_key"
    )]
    pub(in crate::cli) cert: Option<PathBuf>,
    /// PEM file with the private key of that certificate.
    #[arg(id = "tls_key", long = "tls-key", value_name = "FILE", requires = "tls_cert")]
    pub(in crate::cli) key: Option<PathBuf>,
    /// Accept the certificates of these authorities whichever host they name.
    #[arg(id = "tls_skip_hostname", long = "tls-skip-hostname")]
    pub(in crate::cli) skips_hostname: bool,
}

impl TlsArgs {
    pub(in crate::cli) fn plain(&self) -> TlsOptions {
        TlsOptions {
            ca: self.ca.clone(),
            cert: self.cert.clone(),
            key: self.key.clone(),
            skips_hostname: self.skips_hostname,
        }
    }
}

/// Where a cluster runs.
#[derive(Debug, Clone, Default, Args)]
pub(in crate::cli) struct LocationArgs {
    /// Use the database in a Compose file, with Docker or Podman. If the project is not up, Quorate starts it, and stops it at
    /// the end. A URL in --connect then names services, as in etcd://etcd1,etcd2,etcd3.
    #[arg(long, value_name = "FILE")]
    compose: Option<PathBuf>,
    /// Use the database in Kubernetes, through kubectl: a StatefulSet as in shop/etcd, or a label selector as in
    /// shop/app=etcd. A URL in --connect then names StatefulSets or pods.
    #[arg(long, value_name = "NAMESPACE/NAME", conflicts_with = "compose")]
    kubernetes: Option<String>,
    /// With --kubernetes: the context of kubectl. Without it, Quorate asks before it uses the current one.
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
}

impl LocationArgs {
    pub(in crate::cli) fn plain(&self) -> LocationOptions {
        LocationOptions {
            compose: self.compose.clone(),
            kubernetes: self.kubernetes.clone(),
            context: self.context.clone(),
        }
    }
}

/// The same for a command that may inject faults.
#[derive(Debug, Clone, Default, Args)]
pub(in crate::cli) struct ContainerArgs {
    #[command(flatten)]
    pub(in crate::cli) location: LocationArgs,
    /// An image with `sh`, `find`, `nsenter` and `nft`, from which faults are injected. --kubernetes needs one. --compose only does
    /// without access to the engine's host, as on Docker Desktop or without root.
    #[arg(long, value_name = "IMAGE")]
    helper_image: Option<String>,
}

impl ContainerArgs {
    pub(in crate::cli) fn plain(&self) -> ContainerOptions {
        ContainerOptions {
            location: self.location.plain(),
            helper_image: self.helper_image.clone(),
        }
    }
}

#[derive(Debug, Clone, Copy, Args)]
pub(in crate::cli) struct AllowFullArgs {
    /// Write to a cluster that already runs even if the load may not fit, and go on if it evicts keys, as a cache that is
    /// always full does. This can lose the data of other applications, and take their connections.
    #[arg(long)]
    pub(in crate::cli) allow_full: bool,
}

impl AllowFullArgs {
    pub(in crate::cli) fn plain(self) -> AllowFull {
        AllowFull { allow_full: self.allow_full }
    }
}

/// The time limit of the command, if it has one.
pub(in crate::cli) fn time_limit_of(matches: &ArgMatches) -> Option<Nanos> {
    let (_, given) = matches.subcommand()?;
    ["time", "time_limit"].iter().find_map(|id| given.try_get_one::<Nanos>(id).ok()?.copied())
}
