//! Random bytes from the process' cryptographic generator.

/// The system provided no random bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("failed to read {wanted} random bytes")]
pub struct RandomError {
    /// The requested number.
    pub wanted: usize,
}

/// `N` random bytes, strong enough for keys, nonces and serial numbers.
///
/// # Errors
/// [`RandomError`] when the generator cannot be seeded.
pub fn random_bytes<const N: usize>() -> Result<[u8; N], RandomError> {
    #[cfg(feature = "seeded")]
    if let Some(out) = crate::seeded::bytes() {
        return Ok(out);
    }
    system_bytes()
}

/// The same without regard to a simulation's seed, for the keys of caches that outlive it.
pub(crate) fn system_bytes<const N: usize>() -> Result<[u8; N], RandomError> {
    let mut out = [0; N];
    aws_lc_rs::rand::fill(&mut out).map_err(|_| RandomError { wanted: N })?;
    Ok(out)
}
