"""Each measure yields rows. The sizes of one measure run side by side, and its rounds alternate between them."""
import concurrent.futures
import dataclasses
import itertools
import pathlib
import random
import socket
import ssl
import statistics
import sys
import time
from collections.abc import Callable, Iterator

import catalogs
from cluster import BIN, Node, Resource, resource, start_cluster
from harness.processes import SetupError, Workspace, run

HERE = pathlib.Path(__file__).resolve().parent
TOOLS = BIN.parent / 'tests/bench'
ROUNDS = 5
CHANGES = 20  # in a round
versions = itertools.count(1)


@dataclasses.dataclass
class Row:
    title: str
    size: int
    unit: str
    values: list[float]
    aim: float | None = None


def alternate(nodes: dict[int, Node], measure: Callable[[Node, int], float]) -> dict[int, list[float]]:
    values: dict[int, list[float]] = {size: [] for size in nodes}
    for _ in range(ROUNDS):
        for size, node in nodes.items():
            values[size].append(measure(node, size))
    return values


def ratios(values: list[float], bases: list[float]) -> list[float]:
    return [value / base for value, base in zip(values, bases)]


def start_origin(workspace: Workspace) -> int:
    port: int = workspace.port()
    workspace.start(f'origin-{port}', TOOLS / 'origin', port)
    workspace.wait_for_port(f'origin-{port}', port)
    return port


def start_with(workspace: Workspace, resources: list[Resource], workers: int = 1, batch: int = 10000) -> Node:
    node = start_cluster(workspace, workers=workers)[0]
    node.apply(resources, batch)
    return node


def with_routes(port: int, size: int) -> list[Resource]:
    return [catalogs.unchecked_service('app', port)] + [catalogs.route(i) for i in range(size)]


def settled_mb(node: Node) -> list[float]:
    time.sleep(8)  # the node returns free memory twice, in the first 6 s after a large change
    return [node.resident_mb()]


def expect_served(node: Node, numbers: range) -> None:
    statuses = {status for status, _ in node.get([(catalogs.host_of(i), f'/p{i}') for i in numbers])}
    if statuses != {200}:
        raise SetupError(f'the routes responded with {statuses}: expected 200')


# --- the cost of one change ---

def change_costs(nodes: dict[int, Node], changed: Callable[[int, int], Resource]) -> dict[int, list[float]]:
    """The CPU time of the whole process, divided by the number of changes. It includes the idle work of that time."""
    def measure(node: Node, size: int) -> float:
        before = node.cpu_ms()
        for _ in range(CHANGES):
            node.apply([changed(random.randrange(size), next(versions))])
            time.sleep(0.02)  # so that each change is compiled and freed on its own
        return (node.cpu_ms() - before) / CHANGES

    time.sleep(2)
    return alternate(nodes, measure)


def cost_rows(kind: str, costs: dict[int, list[float]], aim: float) -> Iterator[Row]:
    return (Row(f'CPU for one changed {kind}', size, 'ms', values, aim) for size, values in costs.items())


def routes(workspace: Workspace) -> Iterator[Row]:
    port = start_origin(workspace)
    nodes = {size: start_with(workspace, with_routes(port, size)) for size in (1000, 10000, 100000)}
    for size in 10000, 100000:
        expect_served(nodes[size], range(0, size, 997))
        yield Row('memory, Routes', size, 'MB', settled_mb(nodes[size]), 150)
    costs = change_costs(nodes, catalogs.route)
    yield from cost_rows('Route', costs, 5)
    yield Row('the same, by that among 1,000', 100000, 'x', ratios(costs[100000], costs[1000]), 2)


def services(workspace: Workspace) -> Iterator[Row]:
    def service(number: int, version: int = 0) -> Resource:
        return catalogs.service(f's{number}', [f'{catalogs.loopback_address(number)}:{20000 + version + i}' for i in range(5)],
                                health={'type': 'none'})

    nodes = {size: start_with(workspace, [service(i) for i in range(size)] + [catalogs.route(i, to=f's{i}') for i in range(size)])
             for size in (1000, 10000)}
    yield from cost_rows('Service', change_costs(nodes, service), 5)


def consumers(workspace: Workspace) -> Iterator[Row]:
    nodes = {size: start_with(workspace, [catalogs.consumer(i) for i in range(size)]) for size in (10000, 100000)}
    yield from cost_rows('Consumer', change_costs(nodes, catalogs.consumer), 5)


def certificates(workspace: Workspace) -> Iterator[Row]:
    def key_pair(name: str) -> dict[str, dict[str, str]]:
        chain, key = workspace.certs / f'{name}.pem', workspace.certs / f'{name}.key'
        run('openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', 90,
            '-subj', f'/CN={name}', '-addext', 'subjectAltName=DNS:*.bench.example', '-keyout', key, '-out', chain)
        return {'chain': {'inline': chain.read_text()}, 'key': {'inline': key.read_text()}}

    def certificate(number: int, version: int = 0) -> Resource:
        return resource('Certificate', f't{number}', hosts=[f'h{number}.bench.example'], warnBefore=f'{version + 1}m',
                        **pairs[version > 0])

    def expect_new_certificate(node: Node, number: int) -> None:
        node.apply([certificate(number, next(versions))])
        with socket.create_connection(('127.0.0.1', node.tls_port), 10) as plain:
            context = ssl.create_default_context(cadata=pairs[1]['chain']['inline'])
            context.wrap_socket(plain, server_hostname=f'h{number}.bench.example').close()

    pairs = [key_pair('old'), key_pair('new')]
    nodes = {size: start_with(workspace, [certificate(i) for i in range(size)] + [
        resource('Listener', 'tls', bind='127.0.0.1:2', tls={'certificates': [f't{i}' for i in range(size)]})], batch=1000)
        for size in (500, 5000, 50000)}
    yield from cost_rows('Certificate', change_costs(nodes, certificate), 10)
    for size, node in nodes.items():
        expect_new_certificate(node, size - 1)


# --- propagation ---

def served(workspace: Workspace) -> Iterator[Row]:
    """From the start of the request until every node has reported that it serves the change."""
    def p99_ms(nodes: list[Node]) -> float:
        times = []
        for _ in range(100):
            body = str(next(versions))
            began = time.perf_counter()
            nodes[0].apply([resource('Route', 'probe', match={'hosts': ['probe.example']}, respond={'body': {'inline': body}})])
            times.append((time.perf_counter() - began) * 1000)
            if any(list(node.get([('probe.example', '/')])) != [(200, body.encode())] for node in nodes):
                raise SetupError('apply returned before all nodes served the change')
            time.sleep(0.02)
        return statistics.quantiles(times, n=100, method='inclusive')[98]

    port = start_origin(workspace)
    clusters = {size: start_cluster(workspace, 3) for size in (10000, 100000)}
    for size, nodes in clusters.items():
        nodes[0].apply(with_routes(port, size))
    time.sleep(5)
    for size, values in alternate({size: nodes[0] for size, nodes in clusters.items()},
                                  lambda _, size: p99_ms(clusters[size])).items():
        yield Row('apply to served on three nodes, p99', size, 'ms', values, 25)


# --- memory ---

def policy_memory(workspace: Workspace) -> Iterator[Row]:
    for size in 500, 5000:
        node = start_with(workspace, catalogs.shared_policy(size, 200))
        yield Row('memory, Routes that share 200 rules', size, 'MB', settled_mb(node), 50)


def service_memory(workspace: Workspace) -> Iterator[Row]:
    """Each Service has a Route, five endpoints and the default health check."""
    addresses = [f'127.0.0.1:{start_origin(workspace)}' for _ in range(5)]
    for size, (workers, aim) in itertools.product((1000, 10000), ((1, 100), (8, 130))):
        node = start_with(workspace, [catalogs.service(f's{i}', addresses) for i in range(size)] +
                          [catalogs.route(i, to=f's{i}') for i in range(size)], workers)
        yield Row(f'memory, Services, workers: {workers}', size, 'MB', settled_mb(node), aim)
        for first in range(50):  # one connection each, to reach all workers
            expect_served(node, range(first, size, 50))
        yield Row('the same, after a request to each', size, 'MB', settled_mb(node), aim)


# --- requests ---

def request_costs(workspace: Workspace, kind: str, route: Callable[[int], Resource], path: str) -> Iterator[Row]:
    def cpu_us(node: Node, used: int) -> float:
        before = node.cpu_ms()
        output = run('wrk', '-t1', '-c32', '-d1s', '-s', HERE / 'requests.lua', f'http://127.0.0.1:{node.port}', '--', path, used)
        count, errors = map(int, output.split('result ')[1].split())
        if errors or not count:
            raise SetupError(f'{errors} of {count} requests failed')
        return (node.cpu_ms() - before) * 1000 / count

    service = catalogs.unchecked_service('app', start_origin(workspace))
    nodes = {size: start_with(workspace, [service] + [route(i) for i in range(size)]) for size in (1, 1000, 10000)}
    for size, node in nodes.items():
        cpu_us(node, size)  # creates the metric series
    costs = alternate(nodes, cpu_us)
    yield Row(f'CPU per request, {kind} routes', 1, 'us', costs[1])
    for size in 1000, 10000:
        yield Row('the same, by that of one route', size, 'x', ratios(costs[size], costs[1]), 1.5)


def regex_routes(workspace: Workspace) -> Iterator[Row]:
    return request_costs(workspace, 'regex', catalogs.regex_route, '/api/v1/svc%d/item/42')


def header_routes(workspace: Workspace) -> Iterator[Row]:
    return request_costs(workspace, 'header', catalogs.header_route, '/item/42')


def latency(workspace: Workspace) -> Iterator[Row]:
    """The proxy's p99 at 2,000 requests a second, with and without 100 changes a second.

    The same changes on an unrelated node show how much of the difference comes from sharing the machine's cores.
    """
    def p99_us(node: Node, size: int, changed: Node | None) -> float:
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            began, load = time.monotonic(), pool.submit(run, TOOLS / 'pace', node.port, 2000, 3, 32)
            if changed is not None:
                for change in range(300):
                    time.sleep(max(0, began + change / 100 - time.monotonic()))
                    changed.apply([catalogs.route(random.randrange(size), next(versions))], waits=False)
            _, count, errors, _, _, p99, *_ = load.result().split()
        if int(errors) or time.monotonic() - began > 3.5:
            raise SetupError(f'{errors} of {count} requests failed, and the round took {time.monotonic() - began:.1f} of 3 s')
        return float(p99)

    port = start_origin(workspace)
    load_route = resource('Route', 'load', match={'hosts': ['bench.example']}, service='app')
    for size in 10000, 100000:
        node, other = (start_with(workspace, with_routes(port, size) + [load_route]) for _ in range(2))
        time.sleep(3)
        rounds = [[p99_us(node, size, changed) for changed in (None, node, other)] for _ in range(ROUNDS)]
        quiet, busy, shared = map(list, zip(*rounds))
        yield Row('proxy p99, no changes', size, 'us', quiet)
        yield Row('the same at 100 changes/s, by that', size, 'x', ratios(busy, quiet), 1.2)
        yield Row('the same if another node is changed', size, 'x', ratios(shared, quiet))
        for each in node, other:
            workspace.processes[each.dir.name].terminate()


# --- health checks ---

def detection(workspace: Workspace) -> Iterator[Row]:
    """Every endpoint has its own address and the default check. There is no traffic."""
    def seconds_until_down(node: Node, name: str, victim: socket.socket) -> float:
        time.sleep(random.uniform(0, 2))  # anywhere between two checks
        victim.close()
        began = time.monotonic()
        while not any('endpoint is down' in line and f'{name}/' in line for line in node.log.read_text().splitlines()):
            if time.monotonic() - began > 120:
                raise SetupError(f'the endpoint of {name} was not found within 120 s')
            time.sleep(0.1)
        return time.monotonic() - began

    port = workspace.port()
    workspace.start('sink', sys.executable, HERE / 'sink.py', port)
    workspace.wait_for_port('sink', port)
    for size in 1500, 15000:
        groups = [[f'{catalogs.loopback_address(i + k)}:{port}' for k in range(5)] for i in range(0, size, 5)]
        victims = {}
        for number in random.sample(range(len(groups)), ROUNDS):
            victims[f's{number}'] = victim = socket.create_server(('127.0.0.1', 0), backlog=4096)
            groups[number][0] = f'127.0.0.1:{victim.getsockname()[1]}'
        node = start_with(workspace, [catalogs.service(f's{i}', group) for i, group in enumerate(groups)])
        time.sleep(5)
        began, before = time.monotonic(), node.cpu_ms()
        yield Row('dead endpoint found', size, 's', [seconds_until_down(node, *each) for each in victims.items()], 8)
        yield Row('CPU of the checks, share of a core', size, '%', [(node.cpu_ms() - before) / (time.monotonic() - began) / 10])
        workspace.processes[node.dir.name].terminate()


MEASURES = {measure.__name__.replace('_', '-'): measure for measure in (
    routes, services, consumers, certificates, served, policy_memory, service_memory, regex_routes, header_routes, detection,
    latency)}
