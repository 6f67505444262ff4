package main

import (
	"testing"

	"github.com/hyperledger/fabric-chaincode-go/v2/shim"
	"github.com/hyperledger/fabric-contract-api-go/v2/contractapi"
)

// memoryStub keeps the state in memory. It has only the methods that the contract calls.
type memoryStub struct {
	shim.ChaincodeStubInterface
	state map[string][]byte
}

func (s memoryStub) GetState(key string) ([]byte, error) {
	return s.state[key], nil
}

func (s memoryStub) PutState(key string, value []byte) error {
	s.state[key] = value
	return nil
}

func memoryContext() *contractapi.TransactionContext {
	ctx := new(contractapi.TransactionContext)
	ctx.SetStub(memoryStub{state: map[string][]byte{}})
	return ctx
}

func TestGreetingsAreCountedForEachName(t *testing.T) {
	ctx := memoryContext()
	greeter := new(Greeter)
	for want := 1; want <= 2; want++ {
		if got, err := greeter.Greet(ctx, "ada"); got != want || err != nil {
			t.Fatalf("Greet(ada) = %d, %v; want %d", got, err, want)
		}
	}
	if got, err := greeter.Count(ctx, "bob"); got != 0 || err != nil {
		t.Fatalf("Count(bob) = %d, %v; want 0", got, err)
	}
}

func TestAnEmptyNameIsRefused(t *testing.T) {
	if _, err := new(Greeter).Greet(memoryContext(), ""); err == nil {
		t.Fatal("an empty name was greeted")
	}
}
