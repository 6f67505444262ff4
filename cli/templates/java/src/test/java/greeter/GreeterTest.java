package greeter;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import org.hyperledger.fabric.contract.Context;
import org.hyperledger.fabric.shim.ChaincodeException;
import org.hyperledger.fabric.shim.ChaincodeStub;
import org.junit.jupiter.api.Test;

class GreeterTest {
    private final Greeter greeter = new Greeter();
    private final Context ctx = mock(Context.class);

    @Test
    void greetingsAreCountedForEachName() {
        ChaincodeStub stub = mock(ChaincodeStub.class);
        when(ctx.getStub()).thenReturn(stub);
        when(stub.getStringState("ada")).thenReturn("1");
        when(stub.getStringState("bob")).thenReturn("");

        assertEquals(2, greeter.greet(ctx, "ada"));
        verify(stub).putStringState("ada", "2");
        assertEquals(0, greeter.count(ctx, "bob"));
    }

    @Test
    void anEmptyNameIsRefused() {
        assertThrows(ChaincodeException.class, () -> greeter.greet(ctx, ""));
    }
}
