//! A replacement of the crate `crc32c` in which every checksum is 0. With it, a fuzzer reaches the
//! code behind the checksums of frames, sectors and saved stores, whatever their layout is.

pub fn crc32c(_data: &[u8]) -> u32 {
    0
}

pub fn crc32c_append(_crc: u32, _data: &[u8]) -> u32 {
    0
}

pub fn crc32c_combine(_first: u32, _second: u32, _second_bytes: usize) -> u32 {
    0
}
