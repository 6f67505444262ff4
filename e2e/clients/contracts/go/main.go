// SPDX-License-Identifier: Apache-2.0

// A counter on the unmodified fabric-chaincode-go, as a service that the peers dial.
package main

import (
	"log"
	"os"
	"strconv"

	"github.com/hyperledger/fabric-chaincode-go/v2/shim"
	"github.com/hyperledger/fabric-protos-go-apiv2/peer"
)

type counter struct{}

func (counter) Init(shim.ChaincodeStubInterface) *peer.Response {
	return shim.Success(nil)
}

// Invoke has one function, Add(KEY, AMOUNT), which returns the sum.
func (counter) Invoke(stub shim.ChaincodeStubInterface) *peer.Response {
	function, args := stub.GetFunctionAndParameters()
	if function != "Add" || len(args) != 2 {
		return shim.Error("expected Add KEY AMOUNT")
	}
	amount, err := strconv.Atoi(args[1])
	if err != nil {
		return shim.Error(err.Error())
	}
	stored, err := stub.GetState(args[0])
	if err != nil {
		return shim.Error(err.Error())
	}
	// A key without a value counts as 0.
	before, _ := strconv.Atoi(string(stored))
	sum := []byte(strconv.Itoa(before + amount))
	if err := stub.PutState(args[0], sum); err != nil {
		return shim.Error(err.Error())
	}
	return shim.Success(sum)
}

func main() {
	server := shim.ChaincodeServer{
		CCID:     os.Getenv("CHAINCODE_ID"),
		Address:  os.Getenv("CHAINCODE_SERVER_ADDRESS"),
		CC:       counter{},
		TLSProps: shim.TLSProperties{Disabled: true},
	}
	log.Fatal(server.Start())
}
