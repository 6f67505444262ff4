package greeter;

import com.google.gson.Gson;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.TlsChannelCredentials;
import java.io.File;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.hyperledger.fabric.client.Gateway;
import org.hyperledger.fabric.client.Hash;
import org.hyperledger.fabric.client.identity.Identities;
import org.hyperledger.fabric.client.identity.Signers;
import org.hyperledger.fabric.client.identity.X509Identity;

/** Greets a name on the network that {@code weft up} started. */
public final class Client {
    /** The fields of connection.json that this client uses. */
    record ConnectionFile(String channel, String chaincode, List<Organization> orgs) {}

    record Organization(
            String mspId, String peer, String tlsCaCert, String tlsServerName, User user) {}

    record User(String cert, String key) {}

    public static void main(String[] args) throws Exception {
        String name = args.length > 0 ? args[0] : "world";
        Path file = Path.of(System.getenv().getOrDefault("WEFT_DIR", ".weft"), "connection.json");
        ConnectionFile network = new Gson().fromJson(Files.readString(file), ConnectionFile.class);
        Organization org = network.orgs().get(0);

        var cert = Identities.readX509Certificate(Files.readString(Path.of(org.user().cert())));
        var key = Identities.readPrivateKey(Files.readString(Path.of(org.user().key())));
        var tls = TlsChannelCredentials.newBuilder().trustManager(new File(org.tlsCaCert()));
        ManagedChannel connection = Grpc.newChannelBuilder(org.peer(), tls.build())
                .overrideAuthority(org.tlsServerName())
                .build();

        try (Gateway gateway = Gateway.newInstance()
                .identity(new X509Identity(org.mspId(), cert))
                .signer(Signers.newPrivateKeySigner(key))
                .hash(Hash.SHA256)
                .connection(connection)
                .connect()) {
            var contract = gateway.getNetwork(network.channel()).getContract(network.chaincode());
            // Returns once the transaction is committed.
            contract.submitTransaction("greet", name);
            // Asks one peer, and writes nothing.
            byte[] count = contract.evaluateTransaction("count", name);
            System.out.printf(
                    "greetings for %s: %s%n", name, new String(count, StandardCharsets.UTF_8));
        } finally {
            connection.shutdownNow();
        }
    }
}
