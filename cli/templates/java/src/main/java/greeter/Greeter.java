package greeter;

import org.hyperledger.fabric.contract.Context;
import org.hyperledger.fabric.contract.ContractInterface;
import org.hyperledger.fabric.contract.annotation.Contract;
import org.hyperledger.fabric.contract.annotation.Default;
import org.hyperledger.fabric.contract.annotation.Transaction;
import org.hyperledger.fabric.shim.ChaincodeException;

/** Counts how often each name was greeted. */
@Contract(name = "greeter")
@Default
public final class Greeter implements ContractInterface {
    /** Records a greeting, and returns the new count. */
    @Transaction(intent = Transaction.TYPE.SUBMIT)
    public int greet(Context ctx, String name) {
        if (name.isEmpty()) {
            throw new ChaincodeException("the name must not be empty");
        }
        int count = count(ctx, name) + 1;
        ctx.getStub().putStringState(name, Integer.toString(count));
        return count;
    }

    /** Returns how often a name was greeted. */
    @Transaction(intent = Transaction.TYPE.EVALUATE)
    public int count(Context ctx, String name) {
        String stored = ctx.getStub().getStringState(name);
        return stored.isEmpty() ? 0 : Integer.parseInt(stored);
    }
}
