// The contract: it counts how often each name was greeted.
package main

import (
	"errors"
	"log"
	"strconv"

	"github.com/hyperledger/fabric-contract-api-go/v2/contractapi"
)

// Greeter is the contract. Clients can call every exported method.
type Greeter struct {
	contractapi.Contract
}

// Greet records a greeting, and returns the new count.
func (g *Greeter) Greet(ctx contractapi.TransactionContextInterface, name string) (int, error) {
	if name == "" {
		return 0, errors.New("the name must not be empty")
	}
	count, err := g.Count(ctx, name)
	if err != nil {
		return 0, err
	}
	count++
	return count, ctx.GetStub().PutState(name, []byte(strconv.Itoa(count)))
}

// Count returns how often a name was greeted.
func (g *Greeter) Count(ctx contractapi.TransactionContextInterface, name string) (int, error) {
	stored, err := ctx.GetStub().GetState(name)
	if err != nil || len(stored) == 0 {
		return 0, err
	}
	return strconv.Atoi(string(stored))
}

// GetEvaluateTransactions names the methods that only read, for the metadata.
func (g *Greeter) GetEvaluateTransactions() []string {
	return []string{"Count"}
}

func main() {
	chaincode, err := contractapi.NewChaincode(&Greeter{})
	if err != nil {
		log.Fatal(err)
	}
	if err := start(chaincode); err != nil {
		log.Fatal(err)
	}
}
