//! Directories that are packed, built and run: with sibling projects, and with a private registry.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

use weft_builder::Source;
use weft_package::Package;
use weft_skip::has_program;

use crate::packing::{names, packed, project};
use crate::support::{Peer, archive, write};

/// A compiler that is a script of the project.
const COPY: &str = "#!/bin/sh\nrm -rf lib\nmkdir lib\ncp src/index.js lib\n";

fn trust(peer: &mut Peer, packages: &[&Package]) {
    let ids: Vec<_> = packages.iter().map(|package| package.id().to_string()).collect();
    write(&peer.path("trusted"), &ids.join("\n"));
    peer.settings.chaincode.source.trusted_packages = peer.path("trusted");
    peer.settings.chaincode.source.trusted_cache = peer.path("cache");
}

#[test]
fn go_builds_with_replaced_modules_a_workspace_and_hidden_files() {
    if !has_program("go") {
        return;
    }
    let rules = "package rules\n\nimport _ \"embed\"\n\n//go:embed .data/rate\nvar Rate string\n";
    let main = "package main\n\nimport \"a.test/rules\"\n\nfunc main() { println(rules.Rate) }\n";
    let replacing = "module a.test/cc\n\ngo 1.18\n\nrequire (\n\ta.test/rules v0.0.0 // ours\n)\n\n\
                     replace a.test/rules v0.0.0 => ../../rules\n";
    let dir = project(&[
        ("rules/go.mod", "module a.test/rules\n\ngo 1.18\n"),
        ("rules/rules.go", rules),
        ("rules/.data/rate", "seven"),
        ("rules/.data/other", ""),
        ("apps/replacing/go.mod", replacing),
        ("apps/replacing/main.go", main),
        ("go.work", "go 1.18\n\nuse (\n\t./rules\n\t./member\n\t./web\n)\n"),
        ("member/go.mod", "module a.test/member\n\ngo 1.18\n"),
        ("member/cmd/main.go", main),
        ("web/go.mod", "module a.test/web\n\ngo 1.18\n"),
        ("web/main.go", "package main\n"),
    ]);
    let [replacing, member, alone] =
        ["apps/replacing", "member", "web"].map(|name| packed(&dir.path().join(name), &[]));
    assert_eq!(names(&alone), ["src/go.mod", "src/main.go"]);
    assert!(
        !names(&member).iter().any(|name| name.ends_with("web/main.go") || name.ends_with("other"))
    );
    let mut peer = Peer::new();
    trust(&mut peer, &[&replacing, &member]);
    assert_eq!(peer.run(&replacing), "seven\n");
    assert_eq!(peer.run(&member), "seven\n");
}

#[test]
fn npm_compiles_a_workspaces_member_and_a_linked_package() {
    if !has_program("npm") {
        return;
    }
    let compiled = |name: &str| {
        format!(
            r#"{{"name": "{name}", "version": "1.0.0", "main": "lib/index.js", "scripts": {{"build": "./copy.sh"}}}}"#
        )
    };
    let contract = r#"{"name": "cc", "scripts": {"start": "node index.js"},
        "dependencies": {"rules": "^1.0.0", "rates": "file:../../../rates"}}"#;
    let dir = project(&[
        ("all/package.json", r#"{"workspaces": ["apps/*", "libs/**"]}"#),
        ("all/apps/cc/package.json", contract),
        ("all/apps/cc/index.js", "console.log('got', require('rules'), require('rates'))"),
        ("all/apps/web/package.json", r#"{"name": "web", "scripts": {"build": "false"}}"#),
        ("all/apps/web/a.js", ""),
        ("all/libs/a/rules/package.json", &compiled("rules")),
        ("all/libs/a/rules/copy.sh", COPY),
        ("all/libs/a/rules/src/index.js", "module.exports = 'new rules'"),
        ("all/libs/a/rules/lib/index.js", "stale"),
        ("rates/package.json", &compiled("rates")),
        ("rates/copy.sh", COPY),
        ("rates/src/index.js", "module.exports = 'new rates'"),
        ("rates/lib/index.js", "stale"),
    ]);
    let package = packed(&dir.path().join("all/apps/cc"), &[]);
    assert!(
        !names(&package).iter().any(|name| name.contains("/lib/") || name.ends_with("web/a.js"))
    );
    let output = Peer::new().run(&package);
    assert!(output.contains("got new rules new rates"), "{output}");
}

/// Serves `@acme/rules` to the holder of a token. Returns its address.
fn start_registry(token: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let version = format!(
        r#"{{"name": "@acme/rules", "version": "1.0.0", "dist": {{"tarball": "http://{address}/rules.tgz"}}}}"#
    );
    let listing = format!(r#"{{"name": "@acme/rules", "versions": {{"1.0.0": {version}}}}}"#);
    let tarball = archive(&[
        ("package/package.json", version.as_bytes()),
        ("package/index.js", b"module.exports = 'ours'"),
    ]);
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head = lines.take_while(|line| !line.is_empty()).collect::<Vec<_>>().join("\n");
            let (status, body) = match head.contains(".tgz") {
                _ if !head.contains(&format!("Bearer {token}")) => (401, &b"{}"[..]),
                true => (200, &tarball[..]),
                false => (200, listing.as_bytes()),
            };
            let head = format!(
                "HTTP/1.1 {status} -\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
                body.len()
            );
            let _ = stream.write_all(&[head.as_bytes(), body].concat());
        }
    });
    address
}

#[test]
fn a_token_reaches_its_registry_and_nothing_else() {
    const TOKEN: &str = "t0ken-of-acme";
    if !has_program("npm") {
        return;
    }
    let address = start_registry(TOKEN);
    let npmrc = format!(
        "@acme:registry=http://{address}/\r\n//{address}/:_authToken=${{ACME}}\r\nnoproxy=127.0.0.1\r\n"
    );
    let json = |install: &str| {
        format!(
            r#"{{"scripts": {{"start": "node index.js", "postinstall": "{install}"}}, "dependencies": {{"@acme/rules": "1.0.0"}}}}"#
        )
    };
    let index = "console.log('got', require('@acme/rules'), process.env)";
    let dir = project(&[("package.json", &json("true")), (".npmrc", &npmrc), ("index.js", index)]);
    let package = packed(dir.path(), &[]);
    write(&dir.path().join("package.json"), &json("echo error: $ACME; false"));
    let talkative = packed(dir.path(), &[]);
    let mut peer = Peer::new();
    let registries = Source::read(dir.path(), &[], false)
        .unwrap()
        .registries_with([("ACME".into(), TOKEN.into())]);
    registries.unwrap().share(&peer.path("cache"), package.id().label()).unwrap();

    trust(&mut peer, &[&talkative]);
    assert!(
        peer.refusal(&package).contains("E401"),
        "only a trusted package gets the user's files"
    );
    let refusal = peer.refusal(&talkative);
    assert!(refusal.contains("error: ***") && !refusal.contains(TOKEN), "{refusal}");

    peer.settings.chaincode.source.registry_files = peer.path("cache/registries/asset");
    let output = peer.run(&package);
    assert!(output.contains("got ours") && !output.contains(TOKEN), "{output}");
    let mut pending = vec![peer.path("data")];
    while let Some(path) = pending.pop() {
        pending
            .extend(fs::read_dir(&path).into_iter().flatten().map(|entry| entry.unwrap().path()));
        let content = fs::read(&path).unwrap_or_default();
        assert!(!String::from_utf8_lossy(&content).contains(TOKEN), "{path:?}");
    }
}

#[test]
fn a_member_is_installed_without_the_git_hooks_of_its_workspace() {
    if !has_program("npm") {
        return;
    }
    let dir = project(&[
        ("package.json", r#"{"workspaces": ["cc"], "scripts": {"prepare": "husky install"}}"#),
        (".npmrc", "fund=false"),
        ("cc/package.json", r#"{"name": "cc", "scripts": {"start": "node index.js"}}"#),
        ("cc/index.js", "console.log('got it')"),
    ]);
    let package = packed(&dir.path().join("cc"), &[]);
    let mut peer = Peer::new();
    trust(&mut peer, &[&package]);
    assert!(peer.run(&package).contains("got it"));
}
