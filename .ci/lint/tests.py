"""Which files the linters get: `python3 .ci/lint/tests.py`."""

import unittest
from pathlib import Path

from files import Language, find_language, is_test


class Files(unittest.TestCase):
    def test_the_language_follows_from_the_name_or_the_interpreter(self):
        cases = [
            ("a/client.mjs", b"", Language.JAVASCRIPT),
            ("a/contract.ts", b"", Language.JAVASCRIPT),
            ("a/check", b"#!/usr/bin/env python3\n", Language.PYTHON),
            ("a/dist", b"#!/usr/bin/env bash\n", Language.SHELL),
            ("a/postinst", b"#!/bin/sh -e\n", Language.SHELL),
            (".github/workflows/release.yml", b"", Language.WORKFLOW),
            ("a/lib.rs", b"#![allow(dead_code)]\n", None),
        ]
        for name, first_line, language in cases:
            self.assertEqual(find_language(Path(name), first_line), language, name)

    def test_tests_are_recognized_by_their_paths(self):
        for name in ["a/tests.py", "a/test_b.py", "a/tests/b.mjs", "a/b.test.ts"]:
            self.assertTrue(is_test(Path(name)), name)
        for name in ["a/latest.py", "a/contests/b.ts", "a/testing.py"]:
            self.assertFalse(is_test(Path(name)), name)


if __name__ == "__main__":
    unittest.main()
