//! What the images are: their programs, ports and descriptions.

/// The numeric user and group that every image runs as: the customary "nonroot" of images without
/// a distribution. Kubernetes accepts `runAsNonRoot` only for numeric users.
pub const USER: u32 = 65532;

/// The folder that the user may write to; a volume is mounted there.
pub const DATA: &str = "var/lib/weft";

/// Where the development image expects a manifest or a contract's source.
pub const PROJECT: &str = "project";

/// Where an image keeps its software bill of materials.
pub const SBOM: &str = "usr/share/weft/sbom.cdx.json";

/// Where the licence of the project is.
pub const LICENCE: &str = "usr/share/weft/LICENSE";

/// One image.
#[derive(Clone, Debug)]
pub struct Image {
    /// Name without registry and tag; the archive's name as well.
    pub name: &'static str,
    /// The packages that its programs are built from; first the entry point's.
    pub packages: &'static [&'static str],
    /// Programs in `/usr/bin`; the first is the entry point.
    pub programs: &'static [&'static str],
    /// The file that has all of `programs` in it. Without one, they are files of their own.
    pub multicall: Option<&'static str>,
    /// A description in one line.
    pub description: &'static str,
    /// TCP ports that its programs listen at with their default settings.
    pub ports: &'static [u16],
    /// Environment of the programs, as `NAME=value`.
    pub environment: &'static [&'static str],
    /// Whether it runs `weft dev`, and has a shell and Node.js.
    pub is_for_development: bool,
}

/// The images that run in production.
pub const IMAGES: &[Image] = &[
    Image {
        name: "weft-node",
        packages: &["weft-node"],
        programs: &["weft-node"],
        multicall: None,
        description: "Orderer or peer of a Weft network",
        // gRPC of orderer and peer, contracts that dial the peer, participation, copies, operations.
        ports: &[7050, 7051, 7052, 7053, 7055, 8443, 9443],
        environment: &["PATH=/usr/bin"],
        is_for_development: false,
    },
    Image {
        name: "weft-operator",
        packages: &["weft-operator", "weft-cli", "weft-kubectl"],
        programs: &["weft-operator", "weft", "kubectl-weft"],
        multicall: Some("weft-multicall"),
        description: "Operator of Weft networks on Kubernetes, with the weft and kubectl weft commands",
        // `weft console`.
        ports: &[7080],
        // Otherwise each thread's arena keeps as much as the segments of a backup once took in it.
        environment: &[
            "PATH=/usr/bin",
            "GLIBC_TUNABLES=glibc.malloc.arena_max=2:glibc.malloc.mmap_threshold=131072",
        ],
        is_for_development: false,
    },
    Image {
        name: "asset-contract",
        packages: &["asset-contract"],
        programs: &["asset-contract"],
        multicall: None,
        description: "Weft's sample contract: assets with owners",
        // By convention; its environment says where it listens.
        ports: &[9999],
        environment: &["PATH=/usr/bin"],
        is_for_development: false,
    },
];

/// A whole network in one container. It takes a Node.js to build, so it is built only by name.
pub const DEVELOPMENT: Image = Image {
    name: "weft-dev",
    packages: &["weft-cli", "weft-node", "asset-contract"],
    programs: &["weft", "weft-node", "asset-contract"],
    multicall: None,
    description: "A Weft network with its console, for development and tests",
    // All nodes, and the console.
    ports: &[7070, 7080],
    environment: &[
        "PATH=/usr/local/bin:/usr/bin",
        "HOME=/var/lib/weft",
        // The root may be read-only, and the scratch ledger of a replay is large.
        "TMPDIR=/var/lib/weft",
        "LANG=C.UTF-8",
        "WEFT_DIR=/var/lib/weft/network",
        "WEFT_DEV_LISTEN=0.0.0.0:7070",
        "WEFT_DEV_CONSOLE=0.0.0.0:7080",
    ],
    is_for_development: true,
};

impl Image {
    /// The packages that one cargo command compiles with this image's, and so shares features with.
    /// The node is compiled alone, as in `packaging/build`.
    pub fn compiled_with(&self) -> Vec<&'static str> {
        if self.is_for_development {
            return self.packages.to_vec();
        }
        let is_node = |image: &Image| image.name == "weft-node";
        let together = IMAGES.iter().filter(|image| is_node(image) == is_node(self));
        together.flat_map(|image| image.packages).copied().collect()
    }
}

/// The image of that name.
pub fn by_name(name: &str) -> Option<&'static Image> {
    IMAGES.iter().chain([&DEVELOPMENT]).find(|image| image.name == name)
}
