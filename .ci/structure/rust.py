"""The modules of a Rust crate: the names that each defines, and the names that it uses.

Only as much of the language as the checks need: `mod`, `use`, names of items, paths. Test code is
left out. A path through a re-export leads to the file that defines the item.
"""

from pathlib import Path

from module_files import module_file, parsed
from source import Group, Nodes, attribute_at, separate_tests, split

NAMED = {"fn", "struct", "enum", "union", "trait", "type", "const", "static"}


class Module:
    """`mod name;` has a file of its own, `mod name { … }` that of its parent."""

    def __init__(self, file, parent=None):
        self.file, self.parent = file, parent
        self.children, self.items = {}, set()
        self.imports, self.globs = {}, []  # alias → path; paths of `use path::*`
        self.paths, self.words = set(), set()  # used in code, apart from `use`
        self.reexports, self.test_lines = set(), 0

    def tree(self):
        yield self
        for child in self.children.values():
            yield from child.tree()

    def uses(self):
        """Each name used here, as (file that defines it, name), or (None, path) for another crate's."""
        taken = {self.imports[alias] for alias in self.imports if alias not in self.reexports or alias in self.words}
        for path in self.paths | taken:
            yield resolve(self, path)
        for word in self.words - self.items - self.imports.keys():
            file, name = resolve(self, (word,))
            if file:
                yield file, name


def resolve(module, path, seen=frozenset()):
    here, rooted = module, False
    for at, name in enumerate(path):
        last = at == len(path) - 1
        if name in ("crate", "self", "super"):
            rooted = True
            while name == "crate" and here.parent:
                here = here.parent
            here = here.parent or here if name == "super" else here
        elif name in here.items and (last or name not in here.children):
            return here.file, name
        elif name in here.children and not (last and name in here.imports):
            here = here.children[name]
        else:
            outside = (None, None if rooted or at else "::".join(path))
            if (here, name) in seen:
                return outside
            seen, rest = seen | {(here, name)}, path[at + 1 :]
            if name in here.imports:
                return resolve(here, here.imports[name] + rest, seen)
            found = (resolve(here, (*glob, name, *rest), seen) for glob in here.globs)
            return next((it for it in found if it[0]), outside)
    return None, None  # a module itself: what is used of it is a path of its own


def read(root):
    """The module tree of a library or program, from its root file."""
    module = Module(Path(root))
    _collect(module, module.file.parent, parsed(module.file))
    return module


def _collect(module: Module, directory: Path, nodes: Nodes, is_top: bool = True) -> None:
    """Adds the names in these nodes to a module, whose children's files are in `directory`."""
    nodes, tests = separate_tests(nodes)
    for item in tests:
        module.test_lines += _count_lines(module.file.read_text(), item)
    # The padding makes it safe to look two words ahead, and one back.
    words = [node.removeprefix("r#") if isinstance(node, str) else node.bracket for node in nodes]
    words += ["", ""]
    at = 0
    while at < len(nodes):
        word = words[at]
        end = at + 1
        if isinstance(nodes[at], Group):
            _collect(module, directory, nodes[at].nodes, is_top=False)
        elif word == "#" and attribute_at(nodes, at):
            end = words.index("[", at) + 1
        elif word == "mod" and words[at + 2] in (";", "{"):
            _add_child(module, directory, nodes, at)
            end = at + 3
        elif word == "use" and words[at + 1] != "<" and nodes[at] == "use":
            end = words.index(";", at)
            _add_imports(module, nodes[at + 1 : end], is_public=words[at - 1] in ("pub", "("))
        elif word.isidentifier() and words[at - 1] != ".":
            if is_top and word in NAMED and words[at + 1].isidentifier():
                module.items.add(words[at + 1])
            elif is_top and word == "macro_rules":
                module.items.add(words[at + 2])
            while words[end] == "::" and words[end + 1].isidentifier():
                end += 2
            if end > at + 1:
                module.paths.add(tuple(words[at:end:2]))
            module.words.add(word)
        at = end


def _add_child(parent: Module, directory: Path, nodes: Nodes, at: int) -> None:
    name = nodes[at + 1].removeprefix("r#")
    body = nodes[at + 2]
    if isinstance(body, Group):
        parent.children[name] = Module(parent.file, parent)
        _collect(parent.children[name], directory / name, body.nodes)
    elif found := module_file(parent.file, directory, nodes, at):
        file, child_directory = found
        parent.children[name] = Module(file, parent)
        _collect(parent.children[name], child_directory, parsed(file))


def _add_imports(module: Module, tree: Nodes, is_public: bool, path: tuple[str, ...] = ()) -> None:
    """Adds each name of a tree such as `a::{b, c as d}`."""
    steps, *renamed = split(tree, "as")
    for step in steps:
        if isinstance(step, Group):
            for branch in split(step.nodes):
                _add_imports(module, branch, is_public, path)
            return
        if step == "*":
            module.globs.append(path)
            return
        if step != "::" and not (step == "self" and path):
            path = (*path, step.removeprefix("r#"))
    alias = renamed[0][0] if renamed else path[-1]
    module.imports[alias if alias != "_" else path] = path
    if is_public:
        module.reexports.add(alias)


def _count_lines(text: str, item: Nodes) -> int:
    """The lines of an item that starts with an attribute."""
    ends = [node.end for node in item if isinstance(node, Group)]
    end = ends[-1] if isinstance(item[-1], Group) else text.index(item[-1], ends[-1])
    return text.count("\n", ends[0], end) + 1
