//! Returns free heap memory to the operating system.

/// Gives the heap's free pages back to the operating system. glibc keeps them otherwise, unless
/// they are at its end. It takes some milliseconds for each hundred megabytes.
pub(crate) fn release() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(unsafe_code, reason = "no library offers this call as a safe function")]
    {
        // SAFETY: The function has no precondition, and takes the allocator's own locks.
        unsafe { libc::malloc_trim(0) };
    }
}
