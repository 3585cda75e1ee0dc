//! The state of a guest's TPM: where its host stores it, and the format in which the nodes' swtpm reads it.
//!
//! libvirt stores swtpm's permanent state as a file. Proxmox VE and the pair store the same bytes in swtpm's *linear
//! store*, a volume that starts with a table of its files (swtpm's `swtpm_nvstore_linear.h`).

use anyhow::{Context as _, Result, anyhow, ensure};
use roxmltree::{Document, Node};

use super::source::{Kind, Source};
use crate::features::backup::protocol::tpm_file;
use crate::features::import::protocol::Candidate;
use crate::pair::guest::imported::EMPTY_TPM;

/// The most that is read. A TPM state is smaller than 200 KiB.
const MOST_BYTES: u64 = 1 << 20;
/// `swtpmlin` as a little-endian number.
const STORE_MAGIC: &[u8] = b"nilmptws";
/// The header's size: magic, version, padding and size, and a 12-byte entry for each of 15 files. The first file is the
/// permanent state.
const STORE_HEADER: u16 = 192;
/// The magic number of `PERSISTENT_ALL` in libtpms, which only a TPM 2.0 has.
const STATE_MAGIC: [u8; 4] = [0xab, 0x36, 0x47, 0x23];
/// The newest version of `PERSISTENT_ALL` that libtpms 0.9 reads.
const NEWEST_STATE: u16 = 3;

/// Decides whether the guest's TPM state can be imported, and notes the result in `guest.changes`. `config` is the
/// guest's configuration on its host.
pub(super) fn describe(source: &Source, guest: &mut Candidate, config: &str) -> Result<()> {
    let usable = match state_location(source.kind, &guest.id, config) {
        Some(volume) => to_linear_store(&source.contents_if_any(&volume, MOST_BYTES)?).map(|_| volume),
        None => Err(anyhow!("its host does not hand the state out")),
    };
    guest.changes.retain(|change| change != EMPTY_TPM);
    guest.changes.push(match &usable {
        Ok(_) => "its TPM keeps its state, but measures other firmware here: suspend BitLocker or a similar program for the cut-over, \
                  or have its recovery key at hand"
            .to_owned(),
        Err(why) => format!("{EMPTY_TPM} ({why})"),
    });
    guest.tpm_state = usable.ok();
    Ok(())
}

/// Reads the TPM state from a volume or file of the source, and returns the bytes to write at the start of the VM's TPM
/// volume.
pub(super) fn read(source: &Source, volume: &str) -> Result<Vec<u8>> {
    to_linear_store(&source.contents(volume, MOST_BYTES)?)
}

fn state_location(kind: Kind, id: &str, config: &str) -> Option<String> {
    match kind {
        Kind::Proxmox => {
            let mut options = config.lines().find_map(|line| line.strip_prefix("tpmstate0:"))?.trim().split(',');
            options.find_map(|it| if it.contains('=') { it.strip_prefix("file=") } else { Some(it) }).map(str::to_owned)
        }
        Kind::Libvirt => {
            let document = Document::parse(config).ok()?;
            let is_in_tpm = |node: &Node<'_, '_>| node.ancestors().any(|outer| outer.has_tag_name("tpm"));
            let own = document.descendants().filter(|node| node.has_tag_name("source")).find(is_in_tpm);
            Some(match own.and_then(|own| own.attribute("type").zip(own.attribute("path"))) {
                Some(("dir", folder)) => format!("{folder}/tpm2-00.permall"),
                Some((_, file)) => file.to_owned(),
                None => tpm_file(id),
            })
        }
        Kind::Esxi => None,
    }
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}

/// Converts either format to a linear store that contains only the permanent state. The error says why the nodes' swtpm
/// could not use the state.
fn to_linear_store(bytes: &[u8]) -> Result<Vec<u8>> {
    const NONE: &str = "its host has no state of a TPM 2.0 for it";
    let start = if bytes.starts_with(STORE_MAGIC) { field(bytes, 12).map_or(0, u32::from_le_bytes) } else { 0 };
    let file = bytes.get(usize::try_from(start)?..).context(NONE)?;
    // swtpm's header: version, oldest version, size of the header, flags, and size of the file.
    let (flags, length) =
        field(file, 4).zip(field(file, 6)).filter(|_| file.starts_with(&[2, 1, 0, 10])).context(NONE)?;
    ensure!(u16::from_be_bytes(flags) == 0, "the state is encrypted with a key of its host");
    let length = u32::from_be_bytes(length);
    let file = file.get(..usize::try_from(length)?).context("the state is cut short")?;
    // After a tag and a length comes the header of libtpms: version, magic, and the oldest version that can read the state.
    let needed = field(file, 22).filter(|_| field(file, 18) == Some(STATE_MAGIC)).context(NONE)?;
    ensure!(u16::from_be_bytes(needed) <= NEWEST_STATE, "the state needs a newer libtpms than the nodes have");
    let entry = [STORE_HEADER.into(), length, length.next_power_of_two()].map(u32::to_le_bytes);
    let mut store = [STORE_MAGIC, &[1, 0], &STORE_HEADER.to_le_bytes(), entry.as_flattened()].concat();
    store.resize(STORE_HEADER.into(), 0);
    store.extend(file);
    Ok(store)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_that_the_nodes_could_not_use_is_named_with_the_reason() {
        let good =
            [&[2, 1, 0, 10, 0, 0, 0, 0, 0, 28, 0, 1, 0, 0, 0, 12, 0, 3][..], &STATE_MAGIC, b"\0\x03keys"].concat();
        let volume = to_linear_store(&[&good[..], &[0; 100]].concat()).unwrap();
        assert!(volume.ends_with(b"keys"));
        assert_eq!(to_linear_store(&volume).unwrap(), volume);
        for (offset, byte, why) in
            [(5, 1, "encrypted"), (9, 29, "cut short"), (18, 0, "no state of a TPM 2.0"), (23, 4, "newer libtpms")]
        {
            let mut bad = good.clone();
            bad[offset] = byte;
            assert!(to_linear_store(&bad).unwrap_err().to_string().contains(why), "{why}");
        }
        for nothing in [&[][..], &[0; 512], STORE_MAGIC, &volume[..100]] {
            assert!(to_linear_store(nothing).unwrap_err().to_string().contains("no state"));
        }
    }

    #[test]
    fn the_state_is_looked_for_where_the_configuration_puts_it() {
        let domain = |inner: &str| {
            let devices =
                format!("<disk><source type='file' path='/disk'/></disk><tpm><backend>{inner}</backend></tpm>");
            state_location(Kind::Libvirt, "1-2", &format!("<domain><devices>{devices}</devices></domain>")).unwrap()
        };
        assert_eq!(domain(""), "/var/lib/libvirt/swtpm/1-2/tpm2/tpm2-00.permall");
        assert_eq!(domain("<source type='dir' path='/srv/tpm'/>"), "/srv/tpm/tpm2-00.permall");
        assert_eq!(domain("<source type='file' path='/dev/tpm-state'/>"), "/dev/tpm-state");
        for line in ["tpmstate0: lvm:a,size=4M,version=v2.0", "cores: 2\ntpmstate0: version=v2.0,file=lvm:a"] {
            assert_eq!(state_location(Kind::Proxmox, "100", line).as_deref(), Some("lvm:a"));
        }
    }
}
