// Go keeps no names of parameters in a program, so Fabric's metadata calls them param0, param1 and
// so on. This file takes the names from the contract's own source, and needs no upkeep.

package main

import (
	"embed"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"

	"github.com/hyperledger/fabric-chaincode-go/v2/shim"
	"github.com/hyperledger/fabric-contract-api-go/v2/contractapi"
	"github.com/hyperledger/fabric-contract-api-go/v2/metadata"
	"github.com/hyperledger/fabric-protos-go-apiv2/peer"
)

//go:embed *.go
var sources embed.FS

// start runs the chaincode as its own Start does, with the names in its metadata.
func start(chaincode *contractapi.ContractChaincode) error {
	address := os.Getenv("CHAINCODE_SERVER_ADDRESS")
	if address == "" {
		return shim.Start(named{chaincode})
	}
	if os.Getenv("CORE_PEER_TLS_ENABLED") != "false" {
		// Fabric's library reads the settings of TLS; its metadata has no names.
		return chaincode.Start()
	}
	server := shim.ChaincodeServer{
		CCID:     os.Getenv("CORE_CHAINCODE_ID_NAME"),
		Address:  address,
		CC:       named{chaincode},
		TLSProps: shim.TLSProperties{Disabled: true},
	}
	return server.Start()
}

type named struct {
	shim.Chaincode
}

// Invoke passes every call on, and completes the answer of GetMetadata.
func (n named) Invoke(stub shim.ChaincodeStubInterface) *peer.Response {
	response := n.Chaincode.Invoke(stub)
	function, _ := stub.GetFunctionAndParameters()
	if function != "org.hyperledger.fabric:GetMetadata" || response.Status != shim.OK {
		return response
	}
	var described metadata.ContractChaincodeMetadata
	if err := json.Unmarshal(response.Payload, &described); err != nil {
		return shim.Error(err.Error())
	}
	methods := parameterNames()
	for _, contract := range described.Contracts {
		for _, transaction := range contract.Transactions {
			names := methods[contract.Name+"."+transaction.Name]
			// The metadata leaves out the first parameter, the context.
			if skipped := len(names) - len(transaction.Parameters); skipped >= 0 {
				for i, name := range names[skipped:] {
					transaction.Parameters[i].Name = name
				}
			}
		}
	}
	payload, err := json.Marshal(described)
	if err != nil {
		return shim.Error(err.Error())
	}
	return shim.Success(payload)
}

// parameterNames returns the parameters of this package's methods, by TYPE.METHOD.
func parameterNames() map[string][]string {
	methods := map[string][]string{}
	entries, _ := sources.ReadDir(".")
	for _, entry := range entries {
		text, _ := sources.ReadFile(entry.Name())
		file, _ := parser.ParseFile(token.NewFileSet(), entry.Name(), text, 0)
		for _, declaration := range file.Decls {
			method, ok := declaration.(*ast.FuncDecl)
			if !ok || method.Recv.NumFields() != 1 {
				continue
			}
			receiver := method.Recv.List[0].Type
			if pointer, ok := receiver.(*ast.StarExpr); ok {
				receiver = pointer.X
			}
			key := fmt.Sprintf("%s.%s", receiver, method.Name)
			for _, field := range method.Type.Params.List {
				for _, name := range field.Names {
					methods[key] = append(methods[key], name.Name)
				}
			}
		}
	}
	return methods
}
