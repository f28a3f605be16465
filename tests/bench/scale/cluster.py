"""Nodes on loopback, their admin API, and what their processes use."""
import contextlib
import http.client
import json
import os
import pathlib
import socket
from collections.abc import Iterator
from typing import Any

from harness.processes import ROOT, SetupError, Workspace, run

BIN = pathlib.Path(os.environ.get('GW_BIN', ROOT / 'build/release/bin')).resolve()
Resource = dict[str, Any]


def resource(kind: str, name: str, **spec: Any) -> Resource:
    return {'apiVersion': 'gw/v1', 'kind': kind, 'metadata': {'name': name}, 'spec': spec}


class Node:
    """Serves the Listener `web` at `port`, and `tls` at `tls_port`."""

    def __init__(self, workspace: Workspace, name: str, workers: int, first: 'Node | None') -> None:
        self.dir, self.log = workspace.dir / name, workspace.logs / f'{name}.out'
        self.port, self.tls_port = workspace.port(), workspace.port()
        action = ['join', first.gwctl('cluster', 'token', 'create').strip()] if first else ['init']
        run(BIN / 'gwctl', 'cluster', *action, '--data-dir', self.dir, '--name', name, '--region', 'eu',
            f'--listener=web=127.0.0.1:{self.port}', f'--listener=tls=127.0.0.1:{self.tls_port}',
            *(f'--{option}=127.0.0.1:{workspace.port()}' for option in ('peer', 'admin', 'health')))
        with open(self.dir / 'gwd.yaml', 'a') as settings:
            settings.write(f'workers: {workers}\n')
        workspace.start(name, BIN / 'gwd', '--data-dir', self.dir)
        self.proc = pathlib.Path(f'/proc/{workspace.processes[name].pid}')
        workspace.wait_until(name, self.is_up)

    def gwctl(self, *arguments: object) -> str:
        return str(run(BIN / 'gwctl', '-e', f'unix:{self.dir}/admin.sock', *arguments))

    def is_up(self) -> bool:
        try:
            self.gwctl('get', 'listener')
        except SetupError:
            return False
        return True

    def apply(self, resources: list[Resource], batch: int = 10000, waits: bool = True) -> None:
        """With `waits`, returns when all nodes serve the change."""
        for start in range(0, len(resources), batch):
            with contextlib.closing(http.client.HTTPConnection('node')) as connection:
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.connect(f'{self.dir}/admin.sock')
                connection.request('POST', '/v1/apply?wait=60000' if waits else '/v1/apply',
                                   json.dumps({'objects': resources[start:start + batch]}), {'content-type': 'application/json'})
                response = connection.getresponse()
                body = response.read()
            if response.status != 200:
                raise SetupError(f'apply: {response.status} {body[:300]!r}')

    def get(self, hosts_and_paths: list[tuple[str, str]]) -> Iterator[tuple[int, bytes]]:
        with contextlib.closing(http.client.HTTPConnection('127.0.0.1', self.port, timeout=10)) as connection:
            for host, path in hosts_and_paths:
                connection.request('GET', path, headers={'host': host})
                response = connection.getresponse()
                yield response.status, response.read()

    def cpu_ms(self) -> float:
        return sum(int(path.read_text().split()[0]) for path in self.proc.glob('task/*/schedstat')) / 1e6

    def resident_mb(self) -> float:
        return int((self.proc / 'statm').read_text().split()[1]) * os.sysconf('SC_PAGE_SIZE') / 2**20


def start_cluster(workspace: Workspace, size: int = 1, workers: int = 1) -> list[Node]:
    nodes: list[Node] = []
    for _ in range(size):
        nodes.append(Node(workspace, f'node-{len(workspace.processes)}', workers, nodes[0] if nodes else None))
    nodes[0].gwctl('cluster', 'wait', '--healthy', '--voters', size, '--timeout', '90s')
    nodes[0].apply([resource('Cluster', 'bench', telemetry={'accessLog': {'enabled': False}}),
                    resource('Listener', 'web', bind='127.0.0.1:1')])
    return nodes
