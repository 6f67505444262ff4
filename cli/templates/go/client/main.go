// Greets a name on the network that `weft up` started: bin/client NAME
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/hyperledger/fabric-gateway/pkg/client"
	"github.com/hyperledger/fabric-gateway/pkg/hash"
	"github.com/hyperledger/fabric-gateway/pkg/identity"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// connectionFile has the fields of connection.json that this client uses.
type connectionFile struct {
	Channel   string
	Chaincode string
	Orgs      []organization
}

type organization struct {
	MspID         string
	Peer          string
	TLSCACert     string
	TLSServerName string
	User          struct{ Cert, Key string }
}

func main() {
	name := "world"
	if len(os.Args) > 1 {
		name = os.Args[1]
	}
	if err := greet(name); err != nil {
		log.Fatal(err)
	}
}

func greet(name string) error {
	network, err := readConnectionFile()
	if err != nil {
		return err
	}
	org := network.Orgs[0]

	tls, err := credentials.NewClientTLSFromFile(org.TLSCACert, org.TLSServerName)
	if err != nil {
		return err
	}
	connection, err := grpc.NewClient("passthrough:///"+org.Peer, grpc.WithTransportCredentials(tls))
	if err != nil {
		return err
	}
	defer connection.Close()

	user, err := readIdentity(org)
	if err != nil {
		return err
	}
	sign, err := readSigner(org)
	if err != nil {
		return err
	}
	gateway, err := client.Connect(user,
		client.WithSign(sign), client.WithHash(hash.SHA256), client.WithClientConnection(connection))
	if err != nil {
		return err
	}
	defer gateway.Close()

	contract := gateway.GetNetwork(network.Channel).GetContract(network.Chaincode)
	// Returns once the transaction is committed.
	if _, err := contract.SubmitTransaction("greet", name); err != nil {
		return err
	}
	// Asks one peer, and writes nothing.
	count, err := contract.EvaluateTransaction("count", name)
	if err != nil {
		return err
	}
	fmt.Printf("greetings for %s: %s\n", name, count)
	return nil
}

func readConnectionFile() (connectionFile, error) {
	var network connectionFile
	text, err := os.ReadFile(filepath.Join(cmp.Or(os.Getenv("WEFT_DIR"), ".weft"), "connection.json"))
	if err == nil {
		err = json.Unmarshal(text, &network)
	}
	return network, err
}

func readIdentity(org organization) (*identity.X509Identity, error) {
	pem, err := os.ReadFile(org.User.Cert)
	if err != nil {
		return nil, err
	}
	certificate, err := identity.CertificateFromPEM(pem)
	if err != nil {
		return nil, err
	}
	return identity.NewX509Identity(org.MspID, certificate)
}

func readSigner(org organization) (identity.Sign, error) {
	pem, err := os.ReadFile(org.User.Key)
	if err != nil {
		return nil, err
	}
	key, err := identity.PrivateKeyFromPEM(pem)
	if err != nil {
		return nil, err
	}
	return identity.NewPrivateKeySign(key)
}
