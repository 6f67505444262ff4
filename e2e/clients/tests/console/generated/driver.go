// SPDX-License-Identifier: Apache-2.0

// Makes calls with the generated client for Go. main.mjs has the protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"strings"

	client "github.com/GIT_USER_ID/GIT_REPO_ID"
)

type call struct {
	Operation  string
	Parameters map[string]json.RawMessage
	InPath     []string
	Body       json.RawMessage
}

var separators = regexp.MustCompile("[^a-z0-9]")

func identifier(name string) string {
	return separators.ReplaceAllString(strings.ToLower(name), "")
}

func methods(value reflect.Value) map[string]reflect.Value {
	found := map[string]reflect.Value{}
	for i := 0; i < value.NumMethod(); i++ {
		found[identifier(value.Type().Method(i).Name)] = value.Method(i)
	}
	return found
}

func typed(value json.RawMessage, wanted reflect.Type) reflect.Value {
	target := reflect.New(wanted)
	if err := json.Unmarshal(value, target.Interface()); err != nil {
		log.Fatalf("%s is no %s: %v", value, wanted, err)
	}
	return target.Elem()
}

func perform(ctx context.Context, api *client.DefaultAPIService, c call) map[string]any {
	start := methods(reflect.ValueOf(api))[identifier(c.Operation)]
	arguments := []reflect.Value{reflect.ValueOf(ctx)}
	for i, name := range c.InPath {
		arguments = append(arguments, typed(c.Parameters[name], start.Type().In(i+1)))
	}
	request := start.Call(arguments)[0]
	values := map[string]json.RawMessage{}
	for name, value := range c.Parameters {
		values[identifier(name)] = value
	}
	for name := range methods(request) {
		value, isParameter := values[name]
		// The setter that is no parameter's takes the body.
		if !isParameter {
			value = c.Body
		}
		if name != "execute" && string(value) != "null" {
			setter := methods(request)[name]
			request = setter.Call([]reflect.Value{typed(value, setter.Type().In(0))})[0]
		}
	}
	results := request.MethodByName("Execute").Call(nil)
	value := results[0].Interface()
	if err, failed := results[2].Interface().(error); failed {
		var problem *client.GenericOpenAPIError
		if !errors.As(err, &problem) || problem.Model() == nil {
			log.Fatal(err)
		}
		value = problem.Model()
	}
	return map[string]any{"status": results[1].Interface().(*http.Response).StatusCode, "value": value}
}

func main() {
	configuration := client.NewConfiguration()
	configuration.Servers = client.ServerConfigurations{{URL: os.Getenv("CONSOLE_URL")}}
	api := client.NewAPIClient(configuration).DefaultAPI
	ctx := context.WithValue(context.Background(), client.ContextAccessToken, os.Getenv("CONSOLE_TOKEN"))
	input := json.NewDecoder(os.Stdin)
	for {
		var next call
		if err := input.Decode(&next); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		if err := json.NewEncoder(os.Stdout).Encode(perform(ctx, api, next)); err != nil {
			log.Fatal(err)
		}
	}
}
