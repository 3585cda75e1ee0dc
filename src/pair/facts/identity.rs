//! What distinguishes one machine from another.

/// Identifiers of a machine; each is empty if the machine does not report it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Identity {
    /// Changes with each boot.
    pub boot_id: String,
    /// Generated when the system was installed, so a cloned disk has the same id.
    pub machine_id: String,
    /// UUID of the mainboard.
    pub dmi_uuid: String,
    /// Manufacturer and product.
    pub product: String,
    /// Fingerprints of the SSH host keys, `SHA256:...`, as ssh prints them.
    pub host_keys: Vec<String>,
}

impl Identity {
    /// The mainboard's UUID, unless it is a placeholder that many boards share.
    pub fn unique_dmi(&self) -> Option<&str> {
        let uuid = self.dmi_uuid.to_ascii_lowercase();
        let digits: Vec<char> = uuid.chars().filter(char::is_ascii_hexdigit).collect();
        let same = digits.windows(2).all(|pair| pair[0] == pair[1]);
        // The BIOS vendor's example, which many boards have.
        let example = uuid == "03000200-0400-0500-0006-000700080009";
        (digits.len() == 32 && !same && !example).then_some(self.dmi_uuid.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_placeholder_uuid_is_ignored() {
        let of = |uuid: &str| Identity { dmi_uuid: uuid.to_owned(), ..Identity::default() };
        assert!(of("4c4c4544-0051-3510-8050-b9c04f4a4e32").unique_dmi().is_some());
        for uuid in ["", "00000000-0000-0000-0000-000000000000", "FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF", "Not Settable"]
        {
            assert_eq!(of(uuid).unique_dmi(), None, "{uuid}");
        }
        assert_eq!(of("03000200-0400-0500-0006-000700080009").unique_dmi(), None);
    }
}
