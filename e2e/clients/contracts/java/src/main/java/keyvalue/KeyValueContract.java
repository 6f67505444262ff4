// SPDX-License-Identifier: Apache-2.0
package keyvalue;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.hyperledger.fabric.contract.Context;
import org.hyperledger.fabric.contract.ContractInterface;
import org.hyperledger.fabric.contract.annotation.Contract;
import org.hyperledger.fabric.contract.annotation.Default;
import org.hyperledger.fabric.contract.annotation.Info;
import org.hyperledger.fabric.contract.annotation.Transaction;
import org.hyperledger.fabric.shim.Chaincode.Response;
import org.hyperledger.fabric.shim.ChaincodeException;
import org.hyperledger.fabric.shim.ext.sbe.StateBasedEndorsement.RoleType;
import org.hyperledger.fabric.shim.ext.sbe.impl.StateBasedEndorsementFactory;
import org.hyperledger.fabric.shim.ledger.CompositeKey;
import org.hyperledger.fabric.shim.ledger.KeyValue;
import org.json.JSONArray;
import org.json.JSONObject;

/** A contract on the unmodified fabric-chaincode-shim, which does what the one on Node does. */
@Contract(name = "keyvalue", info = @Info(title = "keyvalue", version = "1.0.0"))
@Default
public final class KeyValueContract implements ContractInterface {
    private static final String COLOR = "color~id";

    @Transaction
    public String put(final Context ctx, final String key, final String value) {
        ctx.getStub().putStringState(key, value);
        return value;
    }

    @Transaction
    public String get(final Context ctx, final String key) {
        final byte[] value = ctx.getStub().getState(key);
        if (value.length == 0) {
            throw new ChaincodeException("key " + key + " does not exist");
        }
        return new String(value, UTF_8);
    }

    @Transaction
    public String add(final Context ctx, final String key, final String amount) {
        final String before = ctx.getStub().getStringState(key);
        final long sum = (before.isEmpty() ? 0 : Long.parseLong(before)) + Long.parseLong(amount);
        return put(ctx, key, Long.toString(sum));
    }

    @Transaction
    public void remove(final Context ctx, final String key) {
        ctx.getStub().delState(key);
    }

    @Transaction
    public String range(final Context ctx, final String start, final String end) {
        final var found = new JSONArray();
        for (final KeyValue entry : ctx.getStub().getStateByRange(start, end)) {
            found.put(new JSONArray(List.of(entry.getKey(), entry.getStringValue())));
        }
        return found.toString();
    }

    @Transaction
    public String page(
            final Context ctx, final String start, final String end, final String size, final String bookmark) {
        final var page = ctx.getStub()
                .getStateByRangeWithPagination(start, end, Integer.parseInt(size), bookmark);
        final var keys = new ArrayList<String>();
        page.forEach(entry -> keys.add(entry.getKey()));
        return new JSONObject()
                .put("keys", keys)
                .put("fetched", page.getMetadata().getFetchedRecordsCount())
                .put("bookmark", page.getMetadata().getBookmark())
                .toString();
    }

    @Transaction
    public void index(final Context ctx, final String color, final String id) {
        final CompositeKey key = ctx.getStub().createCompositeKey(COLOR, color, id);
        ctx.getStub().putState(key.toString(), new byte[] {0});
    }

    @Transaction
    public String byColor(final Context ctx, final String color) {
        final var found = ctx.getStub().getStateByPartialCompositeKey(COLOR, color);
        return new JSONArray(ids(ctx, found)).toString();
    }

    @Transaction
    public String pageByColor(final Context ctx, final String color, final String size, final String bookmark) {
        final var page = ctx.getStub()
                .getStateByPartialCompositeKeyWithPagination(
                        new CompositeKey(COLOR, color), Integer.parseInt(size), bookmark);
        return new JSONObject()
                .put("ids", ids(ctx, page))
                .put("bookmark", page.getMetadata().getBookmark())
                .toString();
    }

    private static List<String> ids(final Context ctx, final Iterable<KeyValue> found) {
        final var ids = new ArrayList<String>();
        found.forEach(entry -> ids.add(
                ctx.getStub().splitCompositeKey(entry.getKey()).getAttributes().get(1)));
        return ids;
    }

    @Transaction
    public String history(final Context ctx, final String key) {
        final var found = new JSONArray();
        for (final var change : ctx.getStub().getHistoryForKey(key)) {
            found.put(new JSONObject()
                    .put("value", change.getStringValue())
                    .put("deleted", change.isDeleted())
                    .put("tx", change.getTxId()));
        }
        return found.toString();
    }

    @Transaction
    public void announce(final Context ctx, final String name, final String text) {
        ctx.getStub().setEvent(name, text.getBytes(UTF_8));
        ctx.getStub().putStringState("event-" + name, text);
    }

    @Transaction
    public String secret(final Context ctx) {
        return new String(ctx.getStub().getTransient().getOrDefault("secret", new byte[0]), UTF_8);
    }

    @Transaction
    public String whoami(final Context ctx) {
        return new JSONObject()
                .put("mspId", ctx.getClientIdentity().getMSPID())
                .put("id", ctx.getClientIdentity().getId())
                .put("channel", ctx.getStub().getChannelId())
                .put("tx", ctx.getStub().getTxId())
                .put("timestamp", ctx.getStub().getTxTimestamp().toString())
                .put("binding", HexFormat.of().formatHex(ctx.getStub().getBinding()))
                .toString();
    }

    /** The organization whose peer runs this process, as the environment says. */
    @Transaction
    public String runner(final Context ctx) {
        return ctx.getStub().getMspId();
    }

    @Transaction
    public String call(final Context ctx, final String chaincode, final String argsJson) {
        final var args = new ArrayList<String>();
        new JSONArray(argsJson).forEach(argument -> args.add((String) argument));
        final Response response = ctx.getStub()
                .invokeChaincodeWithStringArgs(chaincode, args, ctx.getStub().getChannelId());
        if (response.getStatusCode() != 200) {
            throw new ChaincodeException(chaincode + ": " + response.getMessage());
        }
        return response.getStringPayload();
    }

    @Transaction
    public void endorsedBy(final Context ctx, final String key, final String role, final String mspId) {
        final var policy = StateBasedEndorsementFactory.getInstance().newStateBasedEndorsement(null);
        policy.addOrgs(RoleType.forVal(role), mspId);
        ctx.getStub().setStateValidationParameter(key, policy.policy());
    }

    @Transaction
    public String endorsers(final Context ctx, final String key) {
        final byte[] policy = ctx.getStub().getStateValidationParameter(key);
        return new JSONArray(StateBasedEndorsementFactory.getInstance()
                        .newStateBasedEndorsement(policy)
                        .listOrgs())
                .toString();
    }

    @Transaction
    public void fill(final Context ctx, final String prefix, final String count) {
        for (int i = 0; i < Integer.parseInt(count); i++) {
            ctx.getStub().putStringState("%s%05d".formatted(prefix, i), Integer.toString(i));
        }
    }

    @Transaction
    public String count(final Context ctx, final String start, final String end) {
        int count = 0;
        for (final KeyValue ignored : ctx.getStub().getStateByRange(start, end)) {
            count++;
        }
        return Integer.toString(count);
    }

    /** Reads a range and writes a key: conflicts with whoever writes into the range. */
    @Transaction
    public String total(final Context ctx, final String start, final String end, final String into) {
        return put(ctx, into, count(ctx, start, end));
    }

    /** Keeps what the client passed beside the transaction. */
    @Transaction
    public void hide(final Context ctx, final String collection, final String key) {
        ctx.getStub().putPrivateData(collection, key, secret(ctx));
    }

    @Transaction
    public String reveal(final Context ctx, final String collection, final String key) {
        return ctx.getStub().getPrivateDataUTF8(collection, key);
    }

    @Transaction
    public String hash(final Context ctx, final String collection, final String key) {
        return HexFormat.of().formatHex(ctx.getStub().getPrivateDataHash(collection, key));
    }
}
