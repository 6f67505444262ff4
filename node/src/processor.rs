//! Refuses a processor on which RocksDB would end the node with an illegal instruction.

/// The flags that RocksDB was compiled with. A prebuilt library takes none of ours.
const ROCKSDB_FLAGS: [Option<&str>; 2] = match option_env!("ROCKSDB_LIB_DIR") {
    Some(_) => [None, None],
    None => [option_env!("CXXFLAGS_x86_64_unknown_linux_gnu"), option_env!("CXXFLAGS")],
};

/// An extension of the instruction set.
struct Extension {
    name: &'static str,
    compiler_flag: &'static str,
    is_present: bool,
}

/// The names of the extensions that the node needs and the processor lacks.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error(
    "the processor lacks {}, which this build of weft-node needs: give the virtual machine the \
     host's processor model, or install Weft with `make install`",
    .0.join(" and ")
)]
pub(crate) struct UnsupportedProcessor(Vec<&'static str>);

/// Call this before a store is opened.
pub(crate) fn check() -> Result<(), UnsupportedProcessor> {
    let extensions = [
        #[cfg(target_arch = "x86_64")]
        Extension {
            name: "SSE4.2",
            compiler_flag: "-msse4.2",
            is_present: is_x86_feature_detected!("sse4.2"),
        },
        #[cfg(target_arch = "x86_64")]
        Extension {
            name: "PCLMULQDQ",
            compiler_flag: "-mpclmul",
            is_present: is_x86_feature_detected!("pclmulqdq"),
        },
    ];
    ROCKSDB_FLAGS.into_iter().flatten().try_for_each(|flags| compare(flags, &extensions))
}

fn compare(flags: &str, extensions: &[Extension]) -> Result<(), UnsupportedProcessor> {
    let missing: Vec<_> = extensions
        .iter()
        .filter(|extension| !extension.is_present)
        .filter(|extension| flags.split_whitespace().any(|flag| flag == extension.compiler_flag))
        .map(|extension| extension.name)
        .collect();
    if missing.is_empty() { Ok(()) } else { Err(UnsupportedProcessor(missing)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_extension_that_is_compiled_in_and_absent_is_refused() {
        let nehalem = [
            Extension { name: "SSE4.2", compiler_flag: "-msse4.2", is_present: true },
            Extension { name: "PCLMULQDQ", compiler_flag: "-mpclmul", is_present: false },
        ];
        let refusal = UnsupportedProcessor(vec!["PCLMULQDQ"]);
        assert_eq!(compare("-msse4.2 -mpclmul", &nehalem), Err(refusal));
        assert_eq!(compare("-O2 -msse4.2", &nehalem), Ok(()));
    }
}
