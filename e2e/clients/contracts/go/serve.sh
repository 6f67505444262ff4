#!/bin/sh
# Runs the contract that the Makefile built.
exec "$GO_CONTRACT/counter"
