#!/usr/bin/env python3
"""Measures what a large configuration costs, at its full size and at a tenth of it.

    GW_BIN=DIR tests/bench/scale/run.py [MEASURE...]

docs/reference/benchmarks.md describes the method. No figure decides the exit status.
"""
import argparse
import pathlib
import statistics
import sys

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'interop'))

from harness.processes import SetupError, Workspace  # noqa: E402
from measures import MEASURES, ROUNDS, Row  # noqa: E402


def print_row(row: Row) -> None:
    median = statistics.median(row.values)
    decimals = 2 if median < 10 else 0
    spread = f'({min(row.values):.{decimals}f}-{max(row.values):.{decimals}f})' if len(row.values) > 1 else ''
    verdict = '' if row.aim is None else f'{row.aim:>7g}  {"met" if median <= row.aim else "MISSED"}'
    print(f'{row.title:38} {row.size:>8,} {median:>9.{decimals}f} {row.unit:2} {spread:15} {verdict}'.rstrip(), flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('measures', nargs='*', metavar='MEASURE', help=f'default: {" ".join(MEASURES)}')
    names = parser.parse_args().measures or list(MEASURES)
    for name in names:
        if name not in MEASURES:
            parser.error(f"unknown measure '{name}': expected one of {' '.join(MEASURES)}")

    print(f'scale: median (range) of {ROUNDS} rounds; `./run bench members` measures large clusters')
    print(f'{"measure":38} {"size":>8} {"ours":>9} {"":18} {"at most":>7}', flush=True)
    status = 0
    for name in names:
        try:
            with Workspace(None) as workspace:
                for row in MEASURES[name](workspace):
                    print_row(row)
        except (SetupError, OSError) as error:
            print(f'{name}: {error}', flush=True)
            status = 1
    return status


if __name__ == '__main__':
    sys.exit(main())
