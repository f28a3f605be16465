#!/usr/bin/env python3
"""Prints the largest include cycle and call cycle in the proxy and the control plane.

usage: cycles.py [BUILD_DIRECTORY]     (default: build/release; its work tree may be at any commit)

A module is a .c file and its header. Calls are the symbols that one object file needs and another defines, so a
function whose address is taken counts too. A cycle is a strongly connected component; 1 means that there is none.
"""
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

Graph = dict[str, set[str]]


def reachable(graph: Graph, start: str) -> set[str]:
    seen, stack = {start}, [start]
    while stack:
        new = graph.get(stack.pop(), set()) - seen
        seen |= new
        stack += new
    return seen


def largest_cycle(graph: Graph) -> int:
    reach = {node: reachable(graph, node) for node in graph}
    return max(sum(node in reach.get(other, ()) for other in reach[node]) for node in graph)


def by_folder(graph: Graph) -> Graph:
    folders: Graph = defaultdict(set)
    for module, targets in graph.items():
        folders[str(Path(module).parent)] |= {str(Path(target).parent) for target in targets}
    return folders


def includes(root: Path, part: str) -> Graph:
    graph: Graph = defaultdict(set)
    for path in (root / part).rglob('*.[ch]'):
        module = str(path.relative_to(root).with_suffix(''))
        graph[module] |= set(re.findall(rf'#include "({part}/[^"]*)\.h"', path.read_text()))
    return graph


def calls(root: Path, build: Path, part: str) -> Graph:
    defined: dict[str, str] = {}
    needed: Graph = {}
    for objects in (build / part).glob('CMakeFiles/*.dir'):
        for path in objects.rglob('*.c.o'):
            module = f'{part}/{path.relative_to(objects)}'.removesuffix('.c.o')
            if not (root / f'{module}.c').exists():
                continue
            listing = subprocess.run(['nm', '-gP', path], check=True, capture_output=True, text=True).stdout
            symbols = [line.split()[:2] for line in listing.splitlines()]
            defined |= {name: module for name, kind in symbols if kind != 'U'}
            needed[module] = {name for name, kind in symbols if kind == 'U'}
    if not needed:
        sys.exit(f"no object files of {part} in '{build}': build gwd first")
    return {module: {defined[name] for name in names if name in defined} for module, names in needed.items()}


def main() -> None:
    build = Path(sys.argv[1] if len(sys.argv) > 1 else 'build/release').resolve()
    root = build.parents[1]
    for part in 'node/proxy', 'node/control':
        for name, graph in ('include', includes(root, part)), ('call', calls(root, build, part)):
            folders = by_folder(graph)
            print(f'{part}: largest {name} cycle: {largest_cycle(graph)} of {len(graph)} modules, '
                  f'{largest_cycle(folders)} of {len(folders)} folders')


if __name__ == '__main__':
    main()
