//! Collects the problems of a manifest.

use weft_api::{CaSpec, CryptoSuite, ExternalCaSpec};
use weft_base::report;
use weft_crypto::Certificate;

use crate::problem::{ObjectId, Problem, Remedy};

#[derive(Default)]
pub(super) struct Checker {
    pub(super) problems: Vec<Problem>,
}

impl Checker {
    /// The object itself has to change.
    pub(super) fn problem(
        &mut self,
        object: &ObjectId,
        field: impl Into<String>,
        message: impl Into<String>,
    ) {
        self.problems.push(Problem::new(object, field, message));
    }

    /// An object that it names has to be created or corrected.
    pub(super) fn waits(
        &mut self,
        object: &ObjectId,
        field: impl Into<String>,
        message: impl Into<String>,
    ) {
        let problem = Problem::new(object, field, message);
        self.problems.push(Problem { remedy: Remedy::Wait, ..problem });
    }

    /// Takes the value out of a result, or records the problem with its causes.
    pub(super) fn take<T>(
        &mut self,
        object: &ObjectId,
        field: &str,
        result: Result<T, impl std::error::Error + 'static>,
    ) -> Option<T> {
        result.map_err(|error| self.problem(object, field, report(&error))).ok()
    }

    /// The CAs of an organization or an ordering service.
    pub(super) fn ca(
        &mut self,
        object: &ObjectId,
        field: &str,
        spec: &CaSpec,
        crypto: CryptoSuite,
    ) -> CaSpec {
        if crypto == CryptoSuite::Gm && spec.issuer_ref.as_ref().is_some_and(|one| !one.is_manual())
        {
            let message = "cert-manager does not read requests with keys of SM2: set it to Manual";
            self.problem(object, format!("{field}.issuerRef.kind"), message);
        }
        if spec.issuer_ref.as_ref().is_some_and(|one| one.name.is_none() && !one.is_manual()) {
            self.problem(
                object,
                format!("{field}.issuerRef.name"),
                "must be set, unless the kind is Manual",
            );
        }
        if let Some(signer) = &spec.signer {
            self.signer(object, &format!("{field}.signer"), signer, crypto);
        }
        if let Some(external) = &spec.external {
            self.external_ca(object, &format!("{field}.external"), external);
            if *spec != (CaSpec { external: spec.external.clone(), ..CaSpec::default() }) {
                let message = "others run these CAs, so they revoke and roll over: leave out the other fields of ca";
                self.problem(object, format!("{field}.external"), message);
            }
            if crypto == CryptoSuite::Gm {
                self.problem(object, format!("{field}.external"), "needs a network of P256");
            }
        }
        spec.clone()
    }

    fn external_ca(&mut self, object: &ObjectId, field: &str, spec: &ExternalCaSpec) {
        let Some(enrollment) = &spec.enrollment else { return };
        for (name, ca) in
            [("identity", Some(&enrollment.identity)), ("tls", enrollment.tls.as_ref())]
        {
            if ca.is_some_and(|ca| !ca.url.starts_with("https://")) {
                let message = "must begin with https://, because an enrollment sends a secret";
                self.problem(object, format!("{field}.enrollment.{name}.url"), message);
            }
        }
        let roots = enrollment.server_roots.as_deref().map(Certificate::all_from_pem);
        if roots.is_some_and(|roots| roots.unwrap_or_default().is_empty()) {
            let field = format!("{field}.enrollment.serverRoots");
            self.problem(object, field, "must have a certificate in PEM");
        }
    }
}
