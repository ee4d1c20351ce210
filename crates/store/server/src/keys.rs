//! The files of the keys with which the processes of a group sign: `public.toml`, `p0.secret`, ...

use std::io;
use std::path::Path;

use quorate_files::{read_text, write_private};
use quorate_kernel::Process;
use quorate_wal::private_files::create_dir_all;

use crate::data_layout::PUBLIC_KEYS_FILE;
use crate::replication::{PublicKeys, SigningKeys};
use crate::settings::ServerError;
use crate::toml_file::{TEXT_BYTES_MAX, read_toml};

fn invalid(file: &Path, why: impl std::fmt::Display) -> ServerError {
    ServerError::Settings(format!("{}: {why}", file.display()))
}

/// Generates keys for a group and writes them to `folder`. Only the owner can read them.
///
/// # Errors
/// If the group has no member or gateway, or more than 64 processes; if the folder has keys
/// already; or on an I/O error.
pub fn make_keys(
    folder: &Path,
    cluster: u64,
    members: u16,
    gateways: u16,
) -> Result<(), ServerError> {
    let file = folder.join(PUBLIC_KEYS_FILE);
    if file.exists() {
        return Err(invalid(
            &file,
            "it is there already, and is not replaced: take another folder",
        ));
    }
    let mut secrets = vec![[0; 32]; usize::from(members) + usize::from(gateways)];
    getrandom::fill(secrets.as_flattened_mut())
        .map_err(|error| ServerError::System(io::Error::other(error)))?;
    let public = PublicKeys::of(cluster, &secrets, members.into());
    public.check().map_err(ServerError::Settings)?;

    create_dir_all(folder).map_err(ServerError::System)?;
    for (number, secret) in secrets.iter().enumerate() {
        let (file, line) = (folder.join(format!("p{number}.secret")), hex::encode(secret) + "\n");
        write_private(&file, line.as_bytes()).map_err(ServerError::System)?;
    }
    write_public_keys(folder, &public)
}

/// Writes the file of public keys in `folder`.
///
/// # Errors
/// On an I/O error.
pub fn write_public_keys(folder: &Path, keys: &PublicKeys) -> Result<(), ServerError> {
    let text = toml::to_string(keys).unwrap_or_default();
    write_private(&folder.join(PUBLIC_KEYS_FILE), text.as_bytes()).map_err(ServerError::System)
}

/// Reads a file of public keys, or the one in a folder of keys.
///
/// # Errors
/// If it is unreadable or invalid.
pub fn read_public_keys(at: &Path) -> Result<PublicKeys, ServerError> {
    let file = if at.is_dir() { at.join(PUBLIC_KEYS_FILE) } else { at.into() };
    let keys: PublicKeys = read_toml(&file)?;
    keys.check().map_err(|why| invalid(&file, why))?;
    Ok(keys)
}

/// Keeps a copy of the public keys beside a new log, and refuses other keys for an old one. Under
/// other rights, its commands would give another store.
pub(crate) fn bind_to_log(data: &Path, keys: &PublicKeys, is_new: bool) -> Result<(), ServerError> {
    let copy = data.join(PUBLIC_KEYS_FILE);
    if is_new || !copy.exists() {
        return write_public_keys(data, keys);
    }
    let why = "the log was written with these keys and rights, and the configuration has others. \
               Put this file back. To change them, restore a backup as a new cluster";
    if read_public_keys(&copy)? == *keys { Ok(()) } else { Err(invalid(&copy, why)) }
}

/// Loads the keys of process `me`, and checks that they are for this cluster of `n` processes.
pub(crate) fn load(
    folder: &Path,
    cluster: u64,
    me: u16,
    n: u16,
) -> Result<SigningKeys, ServerError> {
    let public = read_public_keys(folder)?;
    let (of, count) = (u64::from_be_bytes(public.cluster), public.all().count());
    if (of, count) != (cluster, n.into()) {
        let why = format!(
            "these are the keys of {count} processes in cluster {of:x}, and the configuration has \
             {n} in cluster {cluster:x}. List the members, and after them the gateways"
        );
        return Err(invalid(folder, why));
    }
    let file = folder.join(format!("p{me}.secret"));
    let text = read_text(&file, TEXT_BYTES_MAX)?;
    let secret = hex::FromHex::from_hex(text.trim());
    let secret = secret.map_err(|_| invalid(&file, "a secret key is 64 hexadecimal digits"))?;
    SigningKeys::new(Process(me), &secret, public).map_err(|why| invalid(&file, why))
}
