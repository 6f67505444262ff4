use serde_json::{Value, json};

use super::*;

const NOW: i64 = 1_000_000;

fn pod(age: i64, status: Value) -> Pod {
    let created = k8s_openapi::jiff::Timestamp::from_second(NOW - age).unwrap().to_string();
    let metadata = json!({ "name": "p", "creationTimestamp": created });
    serde_json::from_value(json!({ "metadata": metadata, "status": status })).unwrap()
}

#[track_caller]
fn check(status: Value, expected: &str) {
    let found = of_pod(&pod(60, status), Timestamp::from_seconds(NOW));
    assert_eq!(found, Some(Trouble::Explained(expected.to_owned())));
}

fn container(fields: Value) -> Value {
    let mut container = json!({
        "name": "node", "image": "i", "imageID": "", "ready": false, "restartCount": 3,
    });
    container.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    json!({ "containerStatuses": [container] })
}

#[test]
fn the_kubelet_and_the_scheduler_are_quoted() {
    let waiting = |reason: &str, message: &str| {
        container(json!({ "state": { "waiting": { "reason": reason, "message": message } } }))
    };
    let pulled = "ImagePullBackOff: failed to resolve reference \"x:1\": not found";
    check(waiting("ErrImagePull", "failed to resolve reference \"x:1\": not found"), pulled);
    let again = "Back-off pulling image \"x:1\": ErrImagePull: failed to resolve reference \"x:1\": not found";
    check(waiting("ImagePullBackOff", again), pulled);
    check(
        waiting("CreateContainerConfigError", "secret \"a\" not found"),
        "CreateContainerConfigError: secret \"a\" not found",
    );
    let unscheduled = json!({ "conditions": [{
        "type": "PodScheduled", "status": "False", "message": "0/1 nodes are available: 1 Insufficient cpu.",
        "lastTransitionTime": "1970-01-01T00:00:00Z",
    }] });
    let expected = "cannot be scheduled: 0/1 nodes are available: 1 Insufficient cpu".to_owned();
    let found = of_pod(&pod(60, unscheduled), Timestamp::from_seconds(NOW));
    assert_eq!(found, Some(Trouble::Unscheduled(expected)));
    let evicted =
        json!({ "phase": "Failed", "reason": "Evicted", "message": "low on resource: memory." });
    check(evicted, "Evicted: low on resource: memory");
}

#[test]
fn a_program_that_ends_again_and_again_has_the_last_word() {
    let ended =
        json!({ "exitCode": 1, "reason": "Error", "message": "starting\nerror: no such level\n" });
    let expected = "ended with exit code 1: error: no such level";
    // Whether it waits, runs for a moment, or has just ended.
    let back_off =
        json!({ "waiting": { "reason": "CrashLoopBackOff", "message": "back-off 40s" } });
    for state in [back_off, json!({ "running": {} })] {
        check(container(json!({ "state": state, "lastState": { "terminated": ended } })), expected);
    }
    check(container(json!({ "state": { "terminated": ended } })), expected);
    let killed = json!({ "terminated": { "exitCode": 137, "reason": "OOMKilled" } });
    check(container(json!({ "state": killed })), "OOMKilled");
}

#[test]
fn what_goes_well_or_has_just_begun_is_no_trouble() {
    let now = Timestamp::from_seconds(NOW);
    let creating = json!({ "waiting": { "reason": "ContainerCreating" } });
    assert_eq!(of_pod(&pod(3, container(json!({ "state": creating }))), now), None);
    assert_eq!(
        of_pod(&pod(60, container(json!({ "state": creating }))), now),
        Some(Trouble::Unexplained),
        "the kubelet tells in Events why it cannot mount a volume"
    );
    let started = json!({ "state": { "running": {} }, "started": true });
    assert_eq!(of_pod(&pod(60, container(started)), now), None);
    let ready = json!({
        "ready": true, "state": { "running": {} }, "lastState": { "terminated": { "exitCode": 1 } },
    });
    assert_eq!(of_pod(&pod(60, container(ready)), now), None);
}

#[test]
fn the_line_that_says_what_is_wrong_is_found_before_a_stack() {
    let check = |log: &str, expected: &str| assert_eq!(last_words(log).as_deref(), Some(expected));
    check("ready\nbye\n\n", "bye");
    check(
        "node:internal/modules:1\n  throw err;\n\nError: Cannot find module 'x'\n    at f (a.js:1)\n\nNode.js v22.1.0\n",
        "Error: Cannot find module 'x'",
    );
    check(
        "thread 'main' panicked at src/main.rs:3:5:\nno level\nnote: run with `RUST_BACKTRACE=1`\n",
        "thread 'main' panicked at src/main.rs:3:5: no level",
    );
    check("panic: no id\n\ngoroutine 1 [running]:\nmain.main()\n", "panic: no id");
    check(
        "Traceback (most recent call last):\n  File \"a.py\"\nModuleNotFoundError: No module named 'b'\n",
        "ModuleNotFoundError: No module named 'b'",
    );
    assert_eq!(last_words("\n"), None);
}

/// A pod of a source package whose fetch has succeeded.
fn building(build: Value) -> Pod {
    let step = |name: &str, fields: Value| {
        let mut step = container(fields)["containerStatuses"][0].clone();
        step["name"] = name.into();
        step
    };
    let fetch = step("fetch", json!({ "state": { "terminated": { "exitCode": 0 } } }));
    let mut status = container(json!({ "state": { "waiting": { "reason": "PodInitializing" } } }));
    status["initContainerStatuses"] = json!([fetch, step(BUILD, build)]);
    pod(600, status)
}

#[test]
fn a_long_build_is_no_trouble() {
    let running = building(json!({ "state": { "running": {} } }));
    assert_eq!(of_pod(&running, Timestamp::from_seconds(NOW)), None);
    assert_eq!(failed_build(&running), None);
}

#[test]
fn a_failed_build_is_quoted_until_one_succeeds() {
    let message = "failed to build\n\u{1b}main.go:3:2: undefined: x\n";
    let failed = json!({ "terminated": { "exitCode": 1, "reason": "Error", "message": message } });
    let quoted = Some("failed to build\nmain.go:3:2: undefined: x".to_owned());
    assert_eq!(failed_build(&building(json!({ "state": failed }))), quoted);
    let repeated = json!({ "state": { "running": {} }, "lastState": failed });
    assert_eq!(failed_build(&building(repeated)), quoted);
    let succeeded = json!({ "state": { "terminated": { "exitCode": 0 } }, "lastState": failed });
    assert_eq!(failed_build(&building(succeeded)), None);
    let killed = json!({ "state": { "terminated": { "exitCode": 137, "reason": "OOMKilled" } } });
    assert_eq!(failed_build(&building(killed)).unwrap(), "failed to build: OOMKilled");
}

#[test]
fn a_missing_toolchain_image_is_no_failed_build() {
    let waiting = json!({ "reason": "ErrImagePull", "message": "node:22 not found" });
    let pod = building(json!({ "state": { "waiting": waiting } }));
    let expected = Trouble::Explained("ImagePullBackOff: node:22 not found".to_owned());
    assert_eq!(of_pod(&pod, Timestamp::from_seconds(NOW)), Some(expected));
    assert_eq!(failed_build(&pod), None);
}
