//! The few facts of an ELF file that an image depends on: its loader, the libraries it needs and
//! whether symbols are left in it. Only 64-bit little-endian files are read.

use object::LittleEndian;
use object::elf::{DT_NEEDED, ELFMAG, FileHeader64, SHT_SYMTAB};
use object::read::elf::{FileHeader, ProgramHeader};

/// The facts that an image depends on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Elf {
    /// Path of the dynamic loader; absent in libraries and static programs.
    pub interpreter: Option<String>,
    /// File names of the libraries it links.
    pub needed: Vec<String>,
    /// Whether the symbol table that debuggers use is still there.
    pub symbols: bool,
}

/// Whether `bytes` begin as ELF files do.
pub fn is_elf(bytes: &[u8]) -> bool {
    bytes.starts_with(&ELFMAG)
}

/// Reads a file.
///
/// # Errors
///
/// When it is not ELF of the supported class, or a table points out of it.
pub fn parse(bytes: &[u8]) -> object::Result<Elf> {
    let text = |name: &[u8]| String::from_utf8_lossy(name).into_owned();
    let header = FileHeader64::<LittleEndian>::parse(bytes)?;
    let endian = header.endian()?;
    let sections = header.sections(endian, bytes)?;
    let dynamic = sections.dynamic_table(endian, bytes)?;
    let needed = dynamic.iter().filter(|entry| entry.tag == DT_NEEDED);
    let mut segments = header.program_headers(endian, bytes)?.iter();
    let interpreter = segments.find_map(|segment| segment.interpreter(endian, bytes).transpose());
    Ok(Elf {
        interpreter: interpreter.transpose()?.map(text),
        needed: needed.map(|entry| dynamic.string(entry).map(text)).collect::<Result<_, _>>()?,
        symbols: !sections.symbols(endian, bytes, SHT_SYMTAB)?.is_empty(),
    })
}
