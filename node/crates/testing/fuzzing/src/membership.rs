//! An invitation or an answer, as another company sends it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use weft_model::membership::{AnswerFile, InvitationFile};
use weft_types::Timestamp;

use crate::fixture::BUNDLE;

/// The first byte says whether the rest is a text, or the bytes between a file's marks. All of a file is
/// parsed before its signatures are verified, so edits reach every decoder.
pub(crate) fn membership(data: &[u8]) {
    let Some((layer, rest)) = data.split_first() else { return };
    let text = |kind: &str| match layer % 2 {
        0 => String::from_utf8_lossy(rest).into_owned(),
        _ => format!("BEGIN WEFT {kind}\n{}\nEND WEFT {kind}", STANDARD_NO_PAD.encode(rest)),
    };
    if let Ok(invitation) = InvitationFile::read(&text("INVITATION")) {
        assert_eq!(InvitationFile::read(&invitation.text).ok(), Some(invitation));
    }
    if let Ok(answer) = AnswerFile::read(&text("ANSWER")) {
        let again = AnswerFile::read(&answer.text).expect("what was read is read again");
        assert_eq!((&again.fingerprint, &again.newcomer), (&answer.fingerprint, &answer.newcomer));
        let _fits_or_not = answer.check(&BUNDLE, &answer.genesis_hash, Timestamp::from_seconds(0));
    }
}
