//! CRC-32C: 32 check bits for data of any length.
//!
//! The polynomial is Castagnoli's 0x1EDC6F41, which Koopman writes as 0x8F6E37A0. Its Hamming
//! distance is 6 for up to 5,243 bits of data, and 4 for up to 2,147,483,615 (Koopman, "32-bit
//! cyclic redundancy codes for Internet applications", DSN 2002). So it detects every pattern of up
//! to five flipped bits in data of up to 655 bytes, and of up to three in longer data. It also
//! detects every burst of up to 32 bits.

use crc::{CRC_32_ISCSI, Crc};

static CRC: Crc<u32> = Crc::<u32>::new(&CRC_32_ISCSI);

/// Returns the CRC-32C checksum of `data`.
pub fn crc32(data: &[u8]) -> u32 {
    CRC.checksum(data)
}
