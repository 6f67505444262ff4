//! Coins as unspent outputs: addresses, payments and the rules for spending.
