"""The three proxies, each with the least configuration that forwards a scenario's protocol.

Every scenario has its own port and its own upstream pool in every proxy. So a failure of one scenario cannot open a
circuit breaker, or leave a broken connection, for another.
"""
import json
import os
import pathlib

from .processes import ROOT, SetupError, run
from .servers import UPSTREAMS


def listen_host(scenario):
    return '::1' if scenario.ipv6 else '127.0.0.1'


class Proxy:
    def __init__(self, workspace, servers, scenarios):
        self.workspace, self.servers, self.scenarios = workspace, servers, scenarios
        self.dir = workspace.subdir(f'proxy-{self.name}')
        self.ports = {scenario.name: workspace.port() for scenario in scenarios}
        self.config_errors = {}  # scenario name: why the proxy rejected its configuration

    def bind(self, scenario):
        return f'{"[::1]" if scenario.ipv6 else "127.0.0.1"}:{self.ports[scenario.name]}'

    def render(self, template):
        sites = '\n'.join(self.site(scenario) for scenario in self.scenarios)
        return self.workspace.render(template, self.dir, sites=sites)

    def wait_for_ports(self, process, scenarios):
        for scenario in scenarios:
            if scenario.name not in self.config_errors:
                self.workspace.wait_for_port(process, self.ports[scenario.name], listen_host(scenario))


class Nginx(Proxy):
    name = 'nginx'

    def site(self, scenario):
        upstream, address = UPSTREAMS[scenario.upstream], self.servers.address(scenario.upstream)
        secure = 's' if upstream.tls else ''
        if upstream.protocol == 'http/1.1':
            directives = f'proxy_pass http{secure}://{address}{"/" if scenario.strip_prefix else ""};'
        else:
            directives = f'grpc_pass grpc{secure}://{address};'  # its only way to speak HTTP/2 to an upstream
        if scenario.websocket:
            directives += (' proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade;'
                           ' proxy_set_header Connection upgrade;')
        options = ' ssl http2' if scenario.tls else ' http2' if scenario.h2c else ''
        return f'server {{ listen {self.bind(scenario)}{options}; location {scenario.strip_prefix}/ {{ {directives} }} }}'

    def start(self):
        self.workspace.start('proxy-nginx', '/usr/sbin/nginx', '-e', 'stderr', '-c', self.render('proxies/nginx.conf'))
        self.wait_for_ports('proxy-nginx', self.scenarios)


class Haproxy(Proxy):
    name = 'haproxy'

    def site(self, scenario):
        upstream = UPSTREAMS[scenario.upstream]
        bind, server = self.bind(scenario), self.servers.address(scenario.upstream).replace('unix:', 'unix@')
        if scenario.tls:
            bind += f' ssl crt {self.workspace.certs}/both.pem alpn h2,http/1.1'
        elif scenario.h2c:
            bind += ' proto h2'
        if upstream.tls:
            server += f' ssl ca-file {self.workspace.ca}'
        if upstream.protocol != 'http/1.1':
            server += ' alpn h2' if upstream.tls else ' proto h2'
        lines = [f'listen site-{self.ports[scenario.name]}', f'bind {bind}', f'server upstream {server}']
        if scenario.strip_prefix:
            lines.append(rf'http-request replace-path ^{scenario.strip_prefix}(/.*) \1')
        return '\n    '.join(lines)

    def start(self):
        self.workspace.start('proxy-haproxy', '/usr/sbin/haproxy', '-db', '-f', self.render('proxies/haproxy.cfg'))
        self.wait_for_ports('proxy-haproxy', self.scenarios)


class Quorumgate(Proxy):
    name = 'quorumgate'
    bin = pathlib.Path(os.environ.get('GW_BIN', ROOT / 'build/release/bin')).resolve()

    def site(self, scenario):
        upstream, name = UPSTREAMS[scenario.upstream], f'site-{self.ports[scenario.name]}'
        listener = {'bind': self.bind(scenario)}
        service = {'endpoints': [{'name': 'upstream', 'address': self.servers.address(scenario.upstream)}]}
        route = {'match': {'listeners': [name]}, 'service': name}
        if scenario.tls:
            listener['tls'] = {'certificates': ['localhost']}
        if upstream.tls:
            service['tls'] = {'ca': {'file': str(self.workspace.ca)}}
        if upstream.protocol != 'http/1.1':
            service['protocol'] = 'h2'
        if scenario.strip_prefix:
            route['match']['path'] = {'prefix': scenario.strip_prefix}
            route['rewrite'] = {'prefix': '/'}
        return ''.join(f'---\napiVersion: gw/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {json.dumps(spec)}\n'
                       for kind, spec in (('Listener', listener), ('Service', service), ('Route', route)))

    def gwctl(self, node, *arguments, **options):
        return run(self.bin / 'gwctl', '-e', f'unix:{self.dir / node}/admin.sock', *arguments, **options)

    def is_ready(self, node):
        try:
            self.gwctl(node, 'get', 'listener')
        except SetupError:
            return False
        return True

    def apply(self, node, scenarios):
        """Applies the sites. If that fails it applies each half, so that only the rejected scenarios fail."""
        try:
            self.gwctl(node, 'apply', '--wait', 'all', '-f', '-', input=''.join(map(self.site, scenarios)))
        except SetupError as error:
            if len(scenarios) == 1:
                self.config_errors[scenarios[0].name] = str(error)
                return
            self.apply(node, scenarios[:len(scenarios) // 2])
            self.apply(node, scenarios[len(scenarios) // 2:])

    def start(self):
        node = 'quorumgate-0'
        addresses = [f'--{flag}=127.0.0.1:{self.workspace.port()}' for flag in ('peer', 'admin', 'health')]
        run(self.bin / 'gwctl', 'cluster', 'init', '--data-dir', self.dir / node, '--name', node, '--region', 'local',
            *addresses)
        self.workspace.start(node, self.bin / 'gwd', '--data-dir', self.dir / node)
        self.workspace.wait_until(node, lambda: self.is_ready(node))
        self.gwctl(node, 'apply', '-f', self.workspace.render('proxies/quorumgate.yaml', self.dir))
        self.apply(node, self.scenarios)
        self.wait_for_ports(node, self.scenarios)


PROXIES = [Quorumgate, Nginx, Haproxy]
