//! Keys from a mnemonic, sealed with a passphrase, and payments with them.
