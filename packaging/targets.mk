# What ships: installs, images, releases. The Makefile includes this file.
#
# Variables on make's command line reach the scripts as environment variables. Each script names its
# own; all take PROGRAM_DIR, a directory of programs that are built already.

# These goals choose their RocksDB in packaging/build.
SHIPPING := release install uninstall images images-load dev-image dist push dist-check push-check packaging-check
.PHONY: $(SHIPPING)

DIST ?= dist
WAYS ?= archive deb make cargo

release: deps ## build all programs fully optimized, and print their directory; TUNED=1 as for `make dist`
	@packaging/build

install: deps ## build optimized programs and install them in PREFIX (/usr/local), with completions and man pages
	@packaging/deps rocksdb
	@packaging/install

uninstall: ## remove what `make install` put in PREFIX
	@packaging/install --remove

images: deps ## build the images for clusters, of release programs, as archives in dist/
	@programs=$$(packaging/build --images); "$$programs/weft-images" build --bin-dir "$$programs" --out "$(DIST)"

images-load: images ## build the images and load them into the Docker engine
	@images/load "$(DIST)"/{weft-node,weft-operator,asset-contract}.tar

dev-image: deps ## build the image weft-dev, a network in one container, and load it; needs Node.js
	@packaging/deps dev-image
	@programs=$$(packaging/build); "$$programs/weft-images" build --bin-dir "$$programs" --out "$(DIST)" weft-dev
	@images/load "$(DIST)/weft-dev.tar"

dist: deps ## build what a release publishes in dist/: archive, .deb, images, charts, CRDs; needs Helm and Node.js
	@packaging/deps dist
	@packaging/dist "$(DIST)"

push: ## push images and charts to REGISTRY: those of `make dist`, or of a release in the directory FROM
	@packaging/push --check
	@packaging/deps push
	@# Images bring their libraries, so the build machine's may be too new for the archive.
	@$(if $(FROM),,$(MAKE) --no-print-directory dist PORTABLE=0)
	@packaging/push "$(or $(FROM),$(DIST))"

dist-check: ## after `make dist`: install in a clean Debian 12 in all WAYS, and commit a transaction; needs root
	@packaging/deps dist-check
	@packaging/try-install "$(DIST)" $(WAYS)

push-check: deps ## install from a registry on the cluster of KUBECONFIG, by the commands of docs/start/kubernetes.md
	@packaging/deps push
	@packaging/try-registry

packaging-check: deps ## test the archive's check of symbol versions, and signing with a key pair, on stand-ins; needs Helm
	@packaging/deps packaging-check
	@$$([ -z "$$(.ci/isolate --check)" ] || echo .ci/isolate) python3 -m unittest discover --start-directory packaging/tests
