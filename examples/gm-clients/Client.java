// java Client CONNECTION.JSON submit|query FUNCTION [ARGUMENT…]
import com.google.gson.Gson;
import com.google.protobuf.ByteString;
import com.google.protobuf.Timestamp;
import io.grpc.okhttp.OkHttpChannelBuilder;
import java.io.*;
import java.security.*;
import java.security.cert.CertificateFactory;
import java.util.*;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.*;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.jce.provider.BouncyCastleProvider;
import org.bouncycastle.jsse.provider.BouncyCastleJsseProvider;
import org.bouncycastle.openssl.PEMParser;
import org.hyperledger.fabric.protos.common.*;
import org.hyperledger.fabric.protos.gateway.*;
import org.hyperledger.fabric.protos.msp.SerializedIdentity;
import org.hyperledger.fabric.protos.peer.*;

public class Client {
    record User(String cert, String key) {}
    record Org(String mspId, String peer, String tlsCaCert, String tlsServerName, User user) {}
    record Crypto(String tls) {}
    record Connection(String channel, String chaincode, Crypto crypto, List<Org> orgs) {}

    static ByteString sign(PrivateKey key, ByteString message) throws Exception {
        var signer = Signature.getInstance("SM3withSM2", "BC");
        signer.initSign(key);
        signer.update(message.toByteArray());
        return ByteString.copyFrom(signer.sign());
    }

    static io.grpc.ManagedChannel connect(Org org, boolean isGm) throws Exception {
        var roots = KeyStore.getInstance("BKS", "BC");
        roots.load(null);
        for (var root : CertificateFactory.getInstance("X.509", "BC").generateCertificates(new FileInputStream(org.tlsCaCert()))) {
            roots.setCertificateEntry("root" + roots.size(), root);
        }
        // First, because this starts the JDK's own TLS, which refuses the properties below.
        var builder = OkHttpChannelBuilder.forTarget(org.peer());
        if (isGm) { // RFC 8998
            System.setProperty("jdk.tls.client.cipherSuites", "TLS_SM4_GCM_SM3");
            System.setProperty("jdk.tls.namedGroups", "curveSM2");
            System.setProperty("jdk.tls.client.SignatureSchemes", "sm2sig_sm3");
        }
        var jsse = new BouncyCastleJsseProvider(Security.getProvider("BC"));
        var trust = TrustManagerFactory.getInstance("PKIX", jsse);
        trust.init(roots);
        var context = SSLContext.getInstance("TLSv1.3", jsse);
        context.init(null, trust.getTrustManagers(), null);
        return builder.overrideAuthority(org.tlsServerName()).sslSocketFactory(context.getSocketFactory())
                .tlsConnectionSpec(new String[] {"TLSv1.3"}, new String[] {isGm ? "TLS_SM4_GCM_SM3" : "TLS_AES_128_GCM_SHA256"}).build();
    }

    public static void main(String[] args) throws Exception {
        Security.addProvider(new BouncyCastleProvider());
        var connection = new Gson().fromJson(new FileReader(args[0]), Connection.class);
        var org = connection.orgs().get(0);
        var channel = connection.channel();
        var gateway = GatewayGrpc.newBlockingStub(connect(org, connection.crypto().tls().equals("GM"))).withDeadlineAfter(60, TimeUnit.SECONDS);

        var key = BouncyCastleProvider.getPrivateKey((PrivateKeyInfo) new PEMParser(new FileReader(org.user().key())).readObject());
        var creator = SerializedIdentity.newBuilder().setMspid(org.mspId()).setIdBytes(ByteString.readFrom(new FileInputStream(org.user().cert()))).build().toByteString();
        var random = new byte[24];
        new SecureRandom().nextBytes(random);
        var nonce = ByteString.copyFrom(random);
        var id = HexFormat.of().formatHex(MessageDigest.getInstance("SM3", "BC").digest(nonce.concat(creator).toByteArray()));

        var name = ChaincodeID.newBuilder().setName(connection.chaincode());
        var header = Header.newBuilder()
                .setSignatureHeader(SignatureHeader.newBuilder().setCreator(creator).setNonce(nonce).build().toByteString())
                .setChannelHeader(ChannelHeader.newBuilder().setType(HeaderType.ENDORSER_TRANSACTION_VALUE).setChannelId(channel).setTxId(id)
                        .setTimestamp(Timestamp.newBuilder().setSeconds(System.currentTimeMillis() / 1000))
                        .setExtension(ChaincodeHeaderExtension.newBuilder().setChaincodeId(name).build().toByteString()).build().toByteString());
        var input = ChaincodeInput.newBuilder().addAllArgs(Arrays.stream(args).skip(2).map(ByteString::copyFromUtf8).toList());
        var spec = ChaincodeInvocationSpec.newBuilder().setChaincodeSpec(ChaincodeSpec.newBuilder().setChaincodeId(name).setInput(input));
        var payload = ChaincodeProposalPayload.newBuilder().setInput(spec.build().toByteString());
        var proposal = Proposal.newBuilder().setHeader(header.build().toByteString()).setPayload(payload.build().toByteString()).build().toByteString();
        var signed = SignedProposal.newBuilder().setProposalBytes(proposal).setSignature(sign(key, proposal));

        if (args[1].equals("query")) {
            var answer = gateway.evaluate(EvaluateRequest.newBuilder().setChannelId(channel).setTransactionId(id).setProposedTransaction(signed).build());
            System.out.println(answer.getResult().getPayload().toStringUtf8());
            return;
        }
        var envelope = gateway.endorse(EndorseRequest.newBuilder().setChannelId(channel).setTransactionId(id).setProposedTransaction(signed).build())
                .getPreparedTransaction().toBuilder();
        envelope.setSignature(sign(key, envelope.getPayload()));
        gateway.submit(SubmitRequest.newBuilder().setChannelId(channel).setTransactionId(id).setPreparedTransaction(envelope).build());
        var query = CommitStatusRequest.newBuilder().setChannelId(channel).setTransactionId(id).setIdentity(creator).build().toByteString();
        var status = gateway.commitStatus(SignedCommitStatusRequest.newBuilder().setRequest(query).setSignature(sign(key, query)).build());
        System.out.println(id + " is in block " + status.getBlockNumber() + " with code " + status.getResultValue());
        System.exit(status.getResult() == TxValidationCode.VALID ? 0 : 1);
    }
}
