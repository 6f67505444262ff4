//! Builds a package of the type `java`.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::job::{Job, unusable};
use crate::error::{BuildError, failed};
use crate::files::{self, entries, has_extension, is_real_file};
use crate::recipe::Recipe;
use crate::registries::{MAVEN_SECURITY, MAVEN_SETTINGS};
use crate::start::{JAVA_JAR, JAVA_MAIN_CLASS, Start};

const NO_LIBRARY: &str = "no jar has ContractRouter of Fabric's library, which only Fabric's image \
    adds by itself. Pack fabric-chaincode-shim and its dependencies with the contract: declare it as \
    `implementation` instead of `compileOnly` in Gradle, and without the scope `provided` in Maven";

const NO_GRADLE: &str = "the project has no Gradle wrapper, and `gradle` is not on the PATH. Run \
    `gradle wrapper` in the project, and pack gradlew and gradle/wrapper with it";

pub(super) fn build(job: &Job<'_>, recipe: &Recipe) -> Result<Start, BuildError> {
    job.toolchain.find("java")?;
    let source = &job.workspace.source;
    let top = source.join("src");
    if recipe.prebuilt
        && let Some(start) =
            take_fat_jar(job, &recipe.results.clone().unwrap_or_default().below(&top))?
    {
        return Ok(start);
    }
    for dir in [source.clone(), recipe.directory.below(&top)] {
        let results = |usual: &str| {
            let own = recipe.results.as_ref().map(|own| own.below(&top));
            own.filter(|_| !dir.join(usual).is_dir()).unwrap_or_else(|| dir.join(usual))
        };
        if dir.join("build.gradle").is_file() || dir.join("build.gradle.kts").is_file() {
            let gradle = wrapper(&dir, "gradlew", "gradle/wrapper/gradle-wrapper.jar");
            let installed = || job.toolchain.find("gradle").map_err(|_| unusable(NO_GRADLE));
            let gradle = gradle.map_or_else(installed, Ok)?;
            let arguments = ["shadowJar", "-x", "test", "--no-daemon", "--console=plain"];
            job.run(command(job, &gradle, &dir).args(arguments))?;
            return take_fat_jar(job, &results("build").join("libs"))?
                .ok_or_else(|| unusable("the build did not create build/libs/chaincode.jar"));
        }
        if dir.join("pom.xml").is_file() {
            let reactor = recipe.workspace.as_ref().map(|reactor| reactor.below(&top));
            run_maven(job, &dir, reactor.as_deref().unwrap_or(&dir))?;
            return take_maven_result(job, &results("target"));
        }
    }
    let jars = jars_among(files::files_below(source));
    if jars.is_empty() {
        return Err(unusable("the package has no build.gradle, no pom.xml and no jars"));
    }
    take_class_path(job, jars)
}

/// Builds the project in `module`, and the other modules of `reactor` that it needs.
fn run_maven(job: &Job<'_>, module: &Path, reactor: &Path) -> Result<(), BuildError> {
    let maven = wrapper(reactor, "mvnw", ".mvn/wrapper/maven-wrapper.properties");
    let maven = maven.map_or_else(|| job.toolchain.find("mvn"), Ok)?;
    let mut command = command(job, &maven, reactor);
    command.args(["package", "--batch-mode", "--quiet", "-Dmaven.test.skip=true"]);
    if let Some(inner) = module.strip_prefix(reactor).ok().filter(|_| module != reactor) {
        command.args(["--also-make", "--projects"]).arg(inner);
    }
    if let Some(settings) = job.registry_file(MAVEN_SETTINGS) {
        // The settings may name a local repository that the sandbox cannot write.
        let repository = job.workspace.home.join(".m2/repository");
        command.arg("--settings").arg(settings);
        command.arg(format!("-Dmaven.repo.local={}", repository.display()));
    }
    if let Some(security) = job.registry_file(MAVEN_SECURITY) {
        command.arg(format!("-Dsettings.security={}", security.display()));
    }
    job.run(&command)
}

/// The project's own script that downloads its build tool, if the script is complete.
fn wrapper(dir: &Path, script: &str, needs: &str) -> Option<PathBuf> {
    let script = dir.join(script);
    (is_real_file(&script) && dir.join(needs).is_file()).then_some(script)
}

fn command(job: &Job<'_>, program: &Path, dir: &Path) -> Command {
    let home = &job.workspace.home;
    let given = job.toolchain.variables.get("JAVA_TOOL_OPTIONS").map_or("", String::as_str);
    // A build with a warm cache is over before the optimizing compiler pays. The machine's options win.
    let quick = if job.cache.is_some() { "-XX:TieredStopAtLevel=1 " } else { "" };
    // Java ignores HOME and TMPDIR, and keeps its performance data in /tmp.
    let options = format!(
        "{quick}{given} -Duser.home=\"{}\" -Djava.io.tmpdir=\"{}\" -XX:-UsePerfData",
        home.display(),
        job.workspace.temporary.display()
    );
    let mut command = job.command(program, dir);
    command.env("JAVA_TOOL_OPTIONS", options).env("GRADLE_USER_HOME", home.join("gradle"));
    // Maven's images set it to a directory, which the wrapper would pass on as an argument.
    command.env_remove("MAVEN_CONFIG");
    command
}

fn take_maven_result(job: &Job<'_>, target: &Path) -> Result<Start, BuildError> {
    if let Some(start) = take_fat_jar(job, target)? {
        return Ok(start);
    }
    let dependencies = jars_among(entries(&target.join("dependency")));
    if dependencies.is_empty() {
        let reason = "the build created neither target/chaincode.jar nor target/dependency/*.jar";
        return Err(unusable(reason));
    }
    take_class_path(job, [jars_among(entries(target)), dependencies].concat())
}

fn take_fat_jar(job: &Job<'_>, dir: &Path) -> Result<Option<Start>, BuildError> {
    let jar = dir.join(JAVA_JAR);
    if !is_real_file(&jar) {
        return Ok(None);
    }
    take(job, &jar, JAVA_JAR)?;
    Ok(Some(Start::JavaJar))
}

/// The numbers keep the order, and jars of the same name apart.
fn take_class_path(job: &Job<'_>, jars: Vec<PathBuf>) -> Result<Start, BuildError> {
    let mut has_library = false;
    for (position, jar) in jars.iter().enumerate() {
        let name = jar.file_name().unwrap_or_default().to_string_lossy().replace(':', "_");
        let name = format!("{position:04}-{name}");
        take(job, jar, &name)?;
        has_library = has_library || has_main_class(&job.workspace.output.join(name))?;
    }
    has_library.then_some(Start::JavaClassPath).ok_or_else(|| unusable(NO_LIBRARY))
}

/// A jar has the names of its files uncompressed. It is read in parts, as a build decides its size.
fn has_main_class(jar: &Path) -> Result<bool, BuildError> {
    const PART_BYTES: u64 = 1 << 20;
    let name = format!("{}.class", JAVA_MAIN_CLASS.replace('.', "/"));
    let mut file = File::open(jar).map_err(failed("read", jar))?;
    let mut bytes = Vec::new();
    while (&mut file).take(PART_BYTES).read_to_end(&mut bytes).map_err(failed("read", jar))? > 0 {
        if memchr::memmem::find(&bytes, name.as_bytes()).is_some() {
            return Ok(true);
        }
        bytes.drain(..bytes.len().saturating_sub(name.len()));
    }
    Ok(false)
}

/// Moves a jar to the output. The build may have replaced its directory by a link to anywhere.
fn take(job: &Job<'_>, jar: &Path, name: &str) -> Result<(), BuildError> {
    let source = &job.workspace.source;
    let source = source.canonicalize().map_err(failed("resolve", source))?;
    let jar = jar.canonicalize().map_err(failed("resolve", jar))?;
    if !jar.starts_with(source) {
        return Err(unusable("the build's jars are outside of the package"));
    }
    files::rename(&jar, &job.workspace.output.join(name))
}

fn jars_among(mut paths: Vec<PathBuf>) -> Vec<PathBuf> {
    paths.retain(|path| has_extension(path, "jar") && is_real_file(path));
    paths
}
