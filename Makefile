# Weft: the commands of every day. `make help` lists them.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# Build outputs live outside the checkout, so that the next clone reuses the dependencies.
export CARGO_TARGET_DIR ?= $(HOME)/.cache/weft/target
export PATH := $(HOME)/.cache/weft/tools/bin:$(HOME)/.cargo/bin:$(PATH)

# Cargo runs its own jobs, whatever -j says. A dry run (-n) must still reach the sub-makes.
ifeq ($(findstring n,$(firstword -$(MAKEFLAGS))),)
unexport MAKEFLAGS MFLAGS
endif

include packaging/targets.mk

# A RocksDB that is compiled already spares a first build most of its time. For what ships and what
# is measured, packaging/build chooses.
ifneq ($(filter-out help test-all-status check check-scripts check-sources docs down test-tools verify-tools clean-run bench bench-functions $(SHIPPING),$(MAKECMDGOALS)),)
ifndef ROCKSDB_LIB_DIR
ROCKSDB_LIB_DIR := $(shell .ci/rocksdb)
ifneq ($(ROCKSDB_LIB_DIR),)
export ROCKSDB_LIB_DIR
endif
endif
endif
# Debian's ccache, when installed, makes a second build of RocksDB cheap. It slows a first build.
ifeq ($(ROCKSDB_LIB_DIR),)
export PATH := /usr/lib/ccache:$(PATH)
endif

# Records a command's time. The outermost stage ends with all times, the most expensive tests and the skips.
STAGE := .ci/stage
SUBMAKE := $(MAKE) --no-print-directory

BIN := $(CARGO_TARGET_DIR)/debug
DIR ?= .weft
SEEDS ?= 10000
CHANGE_SEEDS ?= 200
LIFE_SEEDS ?= 100
CASES ?= 1000000

# What a network on this machine takes, and with what clusters take besides. The first has no
# Kubernetes client in it: it is what a new user waits for.
LOCAL := -p weft-node -p weft-cli -p asset-contract -p coin-contract
PROGRAMS := $(LOCAL) -p weft-kubectl -p weft-operator
# Programs and tests together. Cargo compiles a dependency anew for each set of features that a choice
# of packages asks for, so everything that tests chooses the whole workspace.
ALL := --workspace --bins --tests

.PHONY: help deps build run down test-programs test-tools test-client-programs test-rust-programs test-kafka test-clients test-rust test templates container fixtures e2e faults changes life story sim crosscheck queries fuzz fuzz-cmin docs verify fix bench bench-functions clean-run packages
.PHONY: check check-scripts check-sources verify-tools verify-programs e2e-core test-all check-no-kafka

help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 17

deps: ## install what a build needs from Debian's packages, when it is missing
	@.ci/deps build

build: deps ## build every program: the node, weft, kubectl-weft, the operator, the sample contracts
	cargo build --locked $(PROGRAMS)

run: deps ## start examples/basic.yaml, run a transaction, say what to try next
	cargo build --locked $(LOCAL)
	@$(BIN)/weft up -f examples/basic.yaml --dir $(DIR) --detach --quiet
	@echo; echo "weft invoke InitLedger"; $(BIN)/weft invoke --dir $(DIR) InitLedger
	@echo "weft query ReadAsset asset1"; $(BIN)/weft query --dir $(DIR) ReadAsset asset1
	@echo; $(BIN)/weft status --dir $(DIR)
	@echo; echo "next:"
	@echo "  export PATH=$(BIN):\$$PATH WEFT_DIR=$(abspath $(DIR))"
	@echo "  weft console                              # see the ledger in a browser"
	@echo "  weft invoke TransferAsset asset1 ada; weft query GetAssetHistory asset1"
	@echo "  weft up -f examples/grown.yaml --detach   # one more peer, one more organization"
	@echo "  weft bench                                # throughput and latency"
	@echo "  make down                                 # stop; make clean-run deletes it as well"
	@echo "  programs of yours connect with $(abspath $(DIR))/connection.json"

down: ## stop the network that `make run` started
	@if [ -e $(DIR)/state.json ]; then $(BIN)/weft down --dir $(DIR); else echo "no network in $(DIR)"; fi

clean-run: ## stop that network and delete its ledgers, keys and logs
	@if [ -e $(DIR)/state.json ]; then $(BIN)/weft down --dir $(DIR) --delete; else echo "no network in $(DIR)"; fi

# What `test`, `e2e` and `verify` share. After it the tests call cargo for no build, so that
# `make -j` runs them side by side.
test-programs: test-rust-programs test-client-programs

test-tools:
	@.ci/deps build test clients

test-client-programs: test-tools
	@$(MAKE) --no-print-directory -C e2e/clients install

test-rust-programs: test-tools
	cargo build --locked $(ALL)
	@cargo nextest list --locked --workspace --cargo-quiet --list-type binaries-only --message-format json >$(TEST_PROGRAMS).$$$$; \
	  mv $(TEST_PROGRAMS).$$$$ $(TEST_PROGRAMS)

TEST_PROGRAMS := $(CARGO_TARGET_DIR)/test-programs.json
# Many tests wait for networks and timers, so more of them run than there are cores.
TEST_THREADS ?= $(shell echo $$(($$(nproc) * 2)))

# Whether each Rust test gets a network namespace. Otherwise the clients' suites would take its ports.
ISOLATED = $(shell .ci/isolate --check)
NEXTEST_PROFILE = $(if $(ISOLATED),isolated,shared-ports)

# On two cores, the Rust tests' networks starve the clients' suites past their time limits.
SIDE_BY_SIDE = $(and $(ISOLATED),$(shell [ $$(nproc) -lt 4 ] || echo yes))

test: test-tools ## everything that can be tested without a cluster; TESTS chooses Rust tests by name
	@$(STAGE) "make test" $(SUBMAKE) $(if $(SIDE_BY_SIDE),-j2) --keep-going test-clients test-rust \
	  $(if $(WITH_LONG),,SIMULATIONS_APART=1)

.PHONY: test-simulations test-changed test-all-status test-docs test-suites test-archive clippy

test-changed: ## the tests of the crates that differ from BASE, and of their dependents; NETWORKS=1 adds all on networks, LIST=1 only prints
	@$(if $(filter 1,$(LIST)),,$(STAGE) "make test-changed") python3 .ci/changes

test-all: test-tools ## what CI leaves out, in hours; PARTS chooses among the parts that .ci/test-all names, RESUME=1 those that are stale
	@.ci/test-all $(if $(filter 1,$(RESUME)),--resume) $(PARTS)

test-all-status: ## print the parts of `make test-all` that have not passed since their code changed
	@python3 .ci/changes/record.py status

# Parts of `test` and `verify`, for `test-changed` and the jobs of the pull request workflow.
test-docs:
	RUSTDOC=$(CURDIR)/.ci/rustdoc $(STAGE) "doc tests" cargo test --locked --workspace --doc --quiet

test-suites: test-programs test-kafka
	$(STAGE) "client tests" $(SUBMAKE) -C e2e/clients test

clippy: deps
	$(CLIPPY)

test-archive: test-rust-programs
	.ci/pack $(TEST_PROGRAMS) $(or $(ARCHIVE),$(error name the file to write in ARCHIVE))

# The tests have no network, so Kafka is fetched first.
test-kafka: test-tools
	@if command -v mvn >/dev/null; then examples/kafka/brokers jars >/dev/null; fi

test-clients: test-programs test-kafka
ifeq ($(TESTS),)
	@$(SUBMAKE) -j2 --keep-going --assume-old=test-programs --assume-old=test-kafka \
	  test-suites $(if $(SIMULATIONS_APART),test-simulations) test-docs
endif

WITH_LONG := $(or $(TESTS),$(filter 1,$(WEFT_LONG)))
NEXTEST = cargo nextest run --binaries-metadata $(TEST_PROGRAMS) --profile $(NEXTEST_PROFILE)

# These open no port and wait for no real clock, so they can do with the processor time that the
# clients' suites leave.
SIMULATIONS := package(/^weft-(bft|consensus|ordering-sim|paxos|plan|simulator|work)$$/)

test-simulations: test-programs
	$(STAGE) "simulations" nice -n 19 $(NEXTEST) --test-threads 2 -E '$(SIMULATIONS)'

test-rust: test-programs test-kafka
	@$(if $(WITH_LONG),,.ci/skip "the long variants in .config/nextest.toml" "they run only with WEFT_LONG=1")
	$(STAGE) "Rust tests" $(NEXTEST) --test-threads $(TEST_THREADS) \
	  $(if $(SIMULATIONS_APART),-E 'not $(SIMULATIONS)') $(if $(WITH_LONG),--ignore-default-filter) $(TESTS)

# What fails for real: processes, links, disks, clocks; floods; certificates; replays.
FAULTS := $(patsubst e2e/tests/%.rs,%,$(wildcard e2e/tests/fault_*.rs)) flood replay
# What runs once more on GM networks. For all that can: `WEFT_SUITE=GM make faults`.
GM_FAULTS := fault_certificates fault_tls fault_kill replay rollover private_data voting

changes: deps ## random valid and invalid changes of a manifest under load, for CHANGE_SEEDS (200)
	cargo build --locked $(ALL)
	WEFT_CHANGE_SEEDS=$(CHANGE_SEEDS) cargo test --locked --workspace --test processes \
	  -- --nocapture changes::random

life: test-rust-programs ## the lives of LIFE_SEEDS (100) random networks, TEST_THREADS at a time
	WEFT_LIFE_SEEDS=$(LIFE_SEEDS) e2e/life --jobs $(TEST_THREADS)

story: deps ## five companies run docs/operate/consortium.md under load, and four upgrade from the last release; KEEP=1 keeps their directories
	@.ci/deps faults
	cargo build --locked $(ALL)
	cargo test --locked --workspace --test processes -- --nocapture consortium::the_whole_story
	programs=$$(e2e/provide programs); PREVIOUS_PROGRAMS=$$programs \
	  cargo test --locked --workspace --test processes -- --nocapture consortium::last_release

faults: deps ## the campaign of faults on real processes; needs root for disks and clocks
	@.ci/deps clients faults
	cargo build --locked $(ALL)
	WEFT_CAMPAIGN=1 cargo test --locked --workspace --test processes \
	  -- --test-threads 1 --include-ignored --nocapture $(FAULTS:%=%::)
	WEFT_SUITE=GM cargo test --locked --workspace --test processes \
	  -- --test-threads 1 --nocapture $(GM_FAULTS:%=%::)

templates: deps ## build and run the project of `weft init` in each language, or in LANGUAGES, and replay its history; needs their toolchains
	cargo build --locked $(LOCAL)
	PATH=$(BIN):$$PATH e2e/templates $(LANGUAGES)
	PATH=$(BIN):$$PATH e2e/replays $(LANGUAGES)

.PHONY: last-release

last-release: test-rust-programs test-kafka ## run the last release's client suites, projects and manual against these programs; SUITES chooses
	@$(STAGE) "the last release" python3 e2e/last-release $(BIN) $(SUITES)

container: test-programs ## test the image weft-dev and examples/container; needs a Docker engine
	@$(STAGE) "container tests" e2e/container

fixtures: ## keep the data that the programs in FROM write as the fixtures of RELEASE; see e2e/fixtures/README.md
	e2e/fixtures/write $(RELEASE) $(FROM)

e2e: test-programs ## the end-to-end tests on the cluster of KUBECONFIG, or on one that kind makes
	@$(STAGE) "cluster tests" e2e/cluster $(TESTS)

# What CI runs of them: installation, clients and the console.
e2e-core: test-programs
	@$(STAGE) "cluster tests" e2e/cluster cluster_readme cluster_clients cluster_console $(TESTS)

docs: ## build the manual as a searchable site, and check its links
	@.ci/deps docs
	python3 .ci/site $(CARGO_TARGET_DIR)/site

# Beside the tests, the long checks get less processor time than those. Clippy and rustdoc come last:
# they use every core, and they lock the build directory.
BESIDE := nice -n 5
CLIPPY ?= cargo clippy --locked --workspace --all-targets -- -D warnings

verify-tools:
	@.ci/deps verify docs

check: verify-tools ## all that needs no compiling: structure, formatting, scripts' lints, links, licences, the version
	@$(STAGE) "make check" $(SUBMAKE) -j2 --keep-going --output-sync=target check-scripts check-sources

check-scripts:
	python3 .ci/lint
	python3 .ci/changes/tests.py -q
	python3 .ci/lint/tests.py -q
	python3 .ci/structure/tests.py -q
	python3 .ci/surface/tests.py -q
	python3 .ci/tests.py -q
	python3 e2e/last-release/tests.py -q

check-sources: docs
	cargo fmt --all --check
	python3 .ci/structure
	packaging/check-version
	packaging/check-features
	.ci/deny

verify: verify-tools ## `make check`, then Clippy, API docs, generated files, public surface, costs of a transaction; writes nothing
	@$(STAGE) "make verify" $(SUBMAKE) check verify-programs

verify-programs: test-programs
	$(BIN)/weft-operator crd --check crds
	$(BIN)/weft-operator crd --check charts/weft-operator/files/crds
	$(BIN)/weft-operator docs --check docs/reference
	$(STAGE) "public surface" python3 .ci/surface $(BIN)
	$(STAGE) "calls of a transaction" e2e/bench/calls $(BIN)
	$(STAGE) "instructions of a transaction" $(BESIDE) e2e/bench/instructions $(BIN)/weft-instructions
	$(STAGE) "Clippy" $(BESIDE) $(CLIPPY)
	$(STAGE) "API docs" $(BESIDE) python3 .ci/surface/doc_lints.py

check-no-kafka: deps ## type-check the node without Kafka, and the manifest's types without Kubernetes
	cargo check --locked -p weft-node --no-default-features
	@# `make run` builds this crate without its feature `kube`, which the tests' build turns on.
	cargo check --locked -p weft-api

fix: ## format and regenerate
	@.ci/deps verify
	python3 .ci/lint --fix
	cargo fmt --all
	cargo build $(ALL)
	$(BIN)/weft-operator crd --write crds
	$(BIN)/weft-operator crd --write charts/weft-operator/files/crds
	$(BIN)/weft-operator docs --write docs/reference
	WEFT_UPDATE=1 cargo test -q --workspace --test charts -- the_schema_of_networks_is_that_of_the_kinds the_tables_of_values \
	  the_schema_of_manifests_is_that_of_the_kinds
	$(SUBMAKE) test-rust-programs
	python3 .ci/surface $(BIN) --write

bench: deps ## measure all workloads on the programs of `make install`, and replace the table in the docs; with BEFORE, only compare
	programs=$$(packaging/build --quick); e2e/bench/table $(if $(BEFORE),before=$(BEFORE),--replace docs/reference/performance.md) installed="$$programs"

bench-functions: deps ## criterion benches of single functions
	cargo bench --locked -p weft-gm -p weft-crypto -p weft-msp -p weft-types -p weft-validation -p weft-ledger-rocks

# Whole orderers sign and verify for real, so they get a tenth of the seeds.
SIM := cargo test --locked --release --no-fail-fast -p weft-consensus -p weft-kafka -p weft-paxos -p weft-ordering-sim

sim: deps ## simulate SEEDS (10000) of each consensus type, and of a channel's owners, under random faults
	WEFT_SIM_SEEDS=$(SEEDS) $(SIM) --test consensus --test kafka --test paxos -- --nocapture chaos:: bft_liars:: bft_votes::
	WEFT_SIM_SEEDS=$(SEEDS) cargo test --locked --release -p weft-work --lib survive -- --nocapture
	WEFT_SIM_SEEDS=$(SEEDS) cargo test --locked --release -p weft-endorsing --test schedule
	WEFT_SIM_SEEDS=$(SEEDS) cargo test --locked --release -p weft-plan --lib consortium::tests::simulation -- --nocapture
	WEFT_SIM_SEEDS=$$(($(SEEDS) / 10)) $(SIM) --lib survive -- --nocapture
	WEFT_SIM_SEEDS=$$(($(SEEDS) / 10)) cargo test --locked --release -p weft-simulator _histories -- --nocapture

crosscheck: deps ## compare SM2, SM3, SM4 and the tables of P-256 with other implementations on CASES (1000000); constant time
	@.ci/deps clients
	@.ci/deps crosscheck
	WEFT_CAMPAIGN=1 WEFT_CASES=$(CASES) cargo test --locked --workspace --test library --test constant_time
	WEFT_CASES=$(CASES) cargo test --locked --workspace --test crypto key_tables::
	cargo build --locked $(ALL)
	WEFT_CASES=$(CASES) $(MAKE) --no-print-directory -C e2e/clients gm-campaign

queries: test-tools ## compare CASES (1000000) rich queries with a real CouchDB; needs micromamba
	WEFT_REQUIRE_TOOLS=1 WEFT_CASES=$(CASES) cargo test --locked --workspace --test couchdb \
	  $(foreach crate,weft-query weft-ledger,--config profile.dev.package.$(crate).opt-level=2) \
	  -- --include-ignored --nocapture

# Instrumented code is built apart from all other.
fuzz fuzz-cmin: export CARGO_TARGET_DIR := $(HOME)/.cache/weft/fuzz-target

fuzz: deps ## fuzz TARGET, or all targets, for MINUTES (30) each
	@node/fuzz/campaign run $(TARGET)

fuzz-cmin: deps ## keep in node/fuzz/corpus what campaigns have learnt about TARGET, or all
	@node/fuzz/campaign cmin $(TARGET)

packages: ## write the kustomize base from the chart, and the OLM bundle to dist/bundle; needs Helm
	charts/kustomize/render >charts/kustomize/operator.yaml
	WEFT_UPDATE=1 cargo test -q --workspace --test charts packages
	charts/olm/bundle dist/bundle
