//! Downloads from object storage: `s3://`, `gs://`, `az://` and the other URLs of the `object_store` crate, which
//! takes credentials and endpoints from the environment.

use std::path::Path;
use std::{env, fs};

use anyhow::{Context, Result, anyhow, ensure};
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt as _, parse_url_opts};
use tokio_rustls::rustls::crypto::ring;
use url::Url;

const EXPECTED: &str = "expected a directory, or a URL such as s3://bucket/campaign/part-1";

/// Copies the files of a campaign's store, and those of its direct subdirectories, into a directory.
pub(super) fn download(url: &str, into: &Path) -> Result<()> {
    // The HTTP client uses the provider of the process. This only fails if there already is one.
    #[expect(deprecated, reason = "the default provider takes a minute to build")]
    let _ = ring::default_provider().install_default();
    let url = Url::parse(url).map_err(|error| anyhow!("{error}; {EXPECTED}"))?;
    // `env::vars` would panic at any variable that is not Unicode.
    let variables = env::vars_os()
        .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let (bucket, prefix) = parse_url_opts(&url, variables)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let listed = bucket.list_with_delimiter(Some(&prefix)).await?;
        ensure!(
            !listed.objects.is_empty(),
            "nothing is there; expected what `quorate torture --store` has written"
        );
        copy(&*bucket, &listed.objects, into).await?;
        for prefix in listed.common_prefixes {
            let listed = bucket.list_with_delimiter(Some(&prefix)).await?;
            let dir = into.join(prefix.filename().unwrap_or_default());
            copy(&*bucket, &listed.objects, &dir).await?;
        }
        Ok(())
    })
}

async fn copy(bucket: &dyn ObjectStore, objects: &[ObjectMeta], into: &Path) -> Result<()> {
    fs::create_dir_all(into).with_context(|| format!("cannot create {}", into.display()))?;
    for ObjectMeta { location, .. } in objects {
        let bytes = bucket.get(location).await?.bytes().await?;
        // The crate rejects keys with `..` as a part.
        let file = into.join(location.filename().unwrap_or_default());
        fs::write(&file, bytes).with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(())
}
