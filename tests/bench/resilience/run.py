#!/usr/bin/env python3
"""Runs failure scenarios through three Quorumgate nodes, three HAProxy instances and three nginx instances.

    GW_BIN=DIR tests/bench/resilience/run.py [--rounds N] [--logs DIR] [SCENARIO...]

docs/reference/benchmarks.md describes the scenarios and the figures. No figure decides the exit status.
"""
import argparse
import asyncio
import concurrent.futures
import pathlib
import random
import statistics
import sys

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / 'interop'))

from harness.processes import SetupError, Workspace  # noqa: E402
from proxies import PROXIES  # noqa: E402
from scenarios import RATE, SCENARIOS  # noqa: E402
from trial import Trial  # noqa: E402

ALLOWANCE = 1.5 * RATE  # 1.5 s of traffic
JOBS = 4  # a scenario mostly waits: it uses about a tenth of a core


async def run_trials(workspace, scenario):
    trials = [Trial(workspace, scenario, proxy_type) for proxy_type in PROXIES]
    await asyncio.gather(*(trial.start() for trial in trials))
    warm_up_s = random.uniform(5, 7)  # so that the fault strikes at any point between two health checks
    results = await asyncio.gather(*(trial.run(warm_up_s) for trial in trials))
    for trial in trials:
        trial.stop()
    await asyncio.sleep(0.1)  # lets the handlers of the closed connections end
    return {trial.proxy.name: result for trial, result in zip(trials, results)}


def run_round(name, logs):
    with Workspace(logs) as workspace:
        return asyncio.run(run_trials(workspace, SCENARIOS[name]))


def spread(values, decimals=0):
    """The median, and the range if the rounds differ."""
    low, median, high = ('never' if value == float('inf') else f'{value:.{decimals}f}'
                         for value in (min(values), statistics.median_high(values), max(values)))
    return median if low == high else f'{median} ({low}-{high})'


def ratios(rounds, peer):
    return [results['quorumgate'].lost / (results[peer].lost + ALLOWANCE) for results in rounds]


def print_scenario(name, rounds):
    for proxy in PROXIES:
        results = [each[proxy.name] for each in rounds]
        sick = [result.sick for result in results]
        is_peer = proxy.name != 'quorumgate'
        missed = []
        if is_peer and statistics.median_high(ratios(rounds, proxy.name)) > 1:
            missed.append('lost')
        if is_peer and SCENARIOS[name].has_sick_backend and (
                statistics.median_high(each['quorumgate'].sick for each in rounds) >= statistics.median_high(sick)):
            missed.append('sick')
        print(f'{name:20} {proxy.name:10} {spread([result.lost for result in results]):>16} '
              f'{spread([result.recovery_s for result in results], 1):>19} '
              f'{spread(sick) if SCENARIOS[name].has_sick_backend else "-":>18} '
              f'{spread(ratios(rounds, proxy.name), 2) if is_peer else "":>17}'
              f'{"  MISSED: " + ", ".join(missed) if missed else ""}'.rstrip(), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--rounds', type=int, default=3, help='repeat each scenario so often (default: 3)')
    parser.add_argument('--logs', type=pathlib.Path, help="keep the proxies' logs in this directory")
    parser.add_argument('scenarios', nargs='*', metavar='SCENARIO', help=f'default: {" ".join(SCENARIOS)}')
    arguments = parser.parse_args()
    for name in arguments.scenarios:
        if name not in SCENARIOS:
            parser.error(f"unknown scenario '{name}': expected one of {' '.join(SCENARIOS)}")
    if arguments.rounds < 1:
        parser.error(f"invalid --rounds '{arguments.rounds}': expected 1 or more")

    print(f'resilience: {RATE} good requests/s; median (range) of {arguments.rounds} rounds')
    print(f'{"scenario":20} {"proxy":10} {"lost":>16} {"recovery, s":>19} {"to sick backend":>18} {"ratio":>17}', flush=True)
    lines, status = [], 0
    with concurrent.futures.ProcessPoolExecutor(JOBS) as pool:
        jobs = {name: [pool.submit(run_round, name, arguments.logs and arguments.logs / f'{name}.{number + 1}')
                       for number in range(arguments.rounds)] for name in arguments.scenarios or SCENARIOS}
        for name, futures in jobs.items():
            try:
                rounds = [future.result() for future in futures]
            except SetupError as error:
                print(f'{name}: {error}', flush=True)
                status = 1
                continue
            print_scenario(name, rounds)
            lines += [f'RATIO resilience-{name} {peer.name} {statistics.median_high(ratios(rounds, peer.name)):.2f}'
                      for peer in PROXIES[1:]]
    print('\n'.join(lines))
    return status


if __name__ == '__main__':
    sys.exit(main())
