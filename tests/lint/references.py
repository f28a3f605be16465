#!/usr/bin/env python3
"""Prints the Markdown links and the paths of sources and pages that lead nowhere, and exits with 1 if there is one."""
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from folders import ALL, ROOT

PATH = re.compile(rf'(?<![\w/.$<{{}}-])(?:{"|".join(ALL)})/[a-z0-9_/-]+(?:README)?\.(?:c|h|md)(?:#[\w-]+)?(?![\w.]\w|\w)')
LINK = re.compile(r'\]\(([^):\s]+)\)')


def without_code(text: str) -> str:
    return re.sub(r'^ *```.*?^ *```', '', text, flags=re.M | re.S)


def anchors(page: Path) -> set[str]:
    headings = re.findall(r'^#+ (.*)', without_code(page.read_text()), re.M)
    return {re.sub(r'[^\w -]', '', heading.lower()).replace(' ', '-') for heading in headings}


def exists(folder: Path, reference: str, own: Path) -> bool:
    name, _, anchor = reference.partition('#')
    target = folder / name if name else own
    return target.exists() and (not anchor or anchor in anchors(target))


def files() -> Iterator[Path]:
    yield from ROOT.glob('*.md')
    for folder in ALL:
        yield from (path for path in (ROOT / folder).rglob('*') if path.suffix in ('.c', '.h', '.md', '.yaml'))


def broken(path: Path) -> Iterator[str]:
    text = path.read_text(errors='replace')
    if path.suffix == '.md':
        text = without_code(text)
        yield from (link for link in LINK.findall(text) if not exists(path.parent, link, path))
    # Tests are often named relative to tests/ or tests/unit.
    folders = ROOT, path.parent, ROOT / 'tests', ROOT / 'tests/unit'
    yield from (name for name in PATH.findall(text) if not any(exists(folder, name, path) for folder in folders))


found = [f'{os.path.relpath(path, ROOT)}: {reference}' for path in files() for reference in broken(path)]
print(*found, sep='\n')
sys.exit(bool(found))
