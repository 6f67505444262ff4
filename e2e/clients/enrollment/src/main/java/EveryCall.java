// SPDX-License-Identifier: Apache-2.0

import java.io.ByteArrayInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Base64;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.Callable;
import org.hyperledger.fabric.sdk.Enrollment;
import org.hyperledger.fabric.sdk.User;
import org.hyperledger.fabric.sdk.security.CryptoSuite;
import org.hyperledger.fabric_ca.sdk.Attribute;
import org.hyperledger.fabric_ca.sdk.EnrollmentRequest;
import org.hyperledger.fabric_ca.sdk.HFCAClient;
import org.hyperledger.fabric_ca.sdk.RegistrationRequest;

/** Makes every call of HFCAClient, and prints a user's certificate and key. It needs `java -ea`. */
public record EveryCall(HFCAClient ca, User admin) {
    private record Member(String getName, Enrollment getEnrollment, String getMspId, Set<String> getRoles, String getAccount,
            String getAffiliation) implements User {
        Member(String name, Enrollment enrollment) {
            this(name, enrollment, "Org1MSP", Set.of(), "", "");
        }
    }

    /** The CA's name, its URL, the files of its TLS root and of the registrar's secret, and an unused name. */
    public static void main(String[] args) throws Exception {
        var properties = new Properties();
        properties.setProperty("pemFile", args[2]);
        var ca = HFCAClient.createNewInstance(args[0], args[1], properties);
        ca.setCryptoSuite(CryptoSuite.Factory.getCryptoSuite());
        var calls = new EveryCall(ca, new Member("admin", ca.enroll("admin", Files.readString(Path.of(args[3])))));
        calls.identities(args[4] + "-peer");
        calls.affiliations(args[4]);
        calls.revocations(args[4] + "-gone");
        var user = calls.enrollments(args[4]);
        var key = Base64.getMimeEncoder().encodeToString(user.getKey().getEncoded());
        System.out.println(user.getCert() + "-----BEGIN PRIVATE KEY-----\n" + key + "\n-----END PRIVATE KEY-----");
    }

    private Enrollment enrollments(String id) throws Exception {
        var registration = new RegistrationRequest(id, "org1.sales");
        registration.addAttribute(new Attribute("desk", "north"));
        var first = ca.enroll(id, ca.register(registration, admin));
        read(first).verify(read(Base64.getDecoder().decode(ca.info().getCACertificateChain())).getPublicKey());
        refused("already registered", () -> ca.register(registration, admin));
        refused("Idemix credentials are not supported", () -> ca.idemixEnroll(first, "Org1MSP"));
        var request = new EnrollmentRequest();
        request.addAttrReq("desk");
        request.addAttrReq("other").setOptional(true);
        return ca.reenroll(new Member(id, first), request);
    }

    private void identities(String id) throws Exception {
        var identity = ca.newHFCAIdentity(id);
        identity.setAffiliation("org1");
        assert identity.create(admin) == 201;
        identity.setType("peer");
        identity.setAffiliation("org1.sales");
        identity.setMaxEnrollments(2);
        assert identity.update(admin) == 200;
        var found = ca.newHFCAIdentity(id);
        found.read(admin);
        assert found.getType().equals("peer") && found.getAffiliation().equals("org1.sales") && found.getMaxEnrollments() == 2;
        assert ca.getHFCAIdentities(admin).stream().anyMatch(one -> one.getEnrollmentId().equals(id));

        var request = new EnrollmentRequest();
        request.setProfile("tls");
        request.addHost("java.org1.example");
        var hosts = read(ca.enroll(id, identity.getSecret(), request)).getSubjectAlternativeNames();
        assert List.copyOf(hosts).equals(List.of(List.of(2, "java.org1.example"))) : hosts;
        assert identity.delete(admin) == 200;
        refused("does not exist", () -> found.read(admin));
    }

    private void affiliations(String name) throws Exception {
        var top = ca.newHFCAAffiliation(name + "-old");
        // The client does not send the `force` of `create`.
        top.create(admin);
        assert top.createDecendent("team").create(admin).getStatusCode() == 201;
        ca.register(new RegistrationRequest(name + "-member", name + "-old.team"), admin);
        top.setUpdateName(name);
        top.update(admin, true);
        var found = ca.newHFCAAffiliation(name);
        found.read(admin);
        assert found.getChild("team").getIdentities().size() == 1;
        assert ca.getHFCAAffiliations(admin).getChildren().stream().anyMatch(one -> one.getName().equals(name));
        refused("needs force", () -> found.delete(admin));
        found.delete(admin, true);
        refused("does not exist", () -> top.read(admin));
    }

    private void revocations(String id) throws Exception {
        var secret = ca.register(new RegistrationRequest(id), admin);
        Enrollment first = ca.enroll(id, secret), second = ca.enroll(id, secret), third = ca.enroll(id, secret);
        var list = ca.revoke(admin, first, "keyCompromise", true);
        assert lists(list, first) && !lists(list, second);
        // The authority key identifier is within three headers of DER.
        var aki = HexFormat.of().formatHex(read(second).getExtensionValue("2.5.29.35")).substring(12);
        ca.revoke(admin, read(second).getSerialNumber().toString(16), aki, "superseded");
        Date past = new Date(0), tomorrow = new Date(System.currentTimeMillis() + 86_400_000);
        var filter = ca.newHFCACertificateRequest();
        filter.setEnrollmentID(id);
        filter.setRevokedStart(past);
        assert ca.getHFCACertificates(admin, filter).getCerts().size() == 2;

        ca.revoke(admin, id, "left");
        refused("Authentication failure", () -> ca.reenroll(new Member(id, third)));
        assert lists(ca.generateCRL(admin, tomorrow, past, null, past), third);
        assert !lists(ca.generateCRL(admin, null, tomorrow, null, null), third);
    }

    private static boolean lists(String list, Enrollment one) throws Exception {
        var pem = new ByteArrayInputStream(Base64.getDecoder().decode(list));
        return CertificateFactory.getInstance("X.509").generateCRL(pem).isRevoked(read(one));
    }

    private static X509Certificate read(Enrollment one) throws Exception {
        return read(one.getCert().getBytes());
    }

    private static X509Certificate read(byte[] pem) throws Exception {
        return (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(pem));
    }

    private static void refused(String words, Callable<?> call) throws Exception {
        try {
            call.call();
        } catch (Exception error) {
            for (Throwable cause = error; cause != null; cause = cause.getCause()) {
                if (cause.toString().contains(words)) {
                    return;
                }
            }
            throw error;
        }
        throw new AssertionError("the call was to fail with: " + words);
    }
}
