"""Calls every operation of /openapi.json on a live cluster, and validates the requests and responses against it.

usage: api.py ADMIN_SOCKET UPSTREAM_PORT FAILED_REQUEST_ID
"""
import base64
import http.client
import json
import re
import socket
import sys
import time
from urllib.parse import quote, urlencode

import jsonschema

from common import errors_of, examples, exit_status, file_validator, report

SOCKET, UPSTREAM_PORT, FAILED_REQUEST_ID = sys.argv[1:]


def send(method, target, body=None):
    connection = http.client.HTTPConnection('node', timeout=60)
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.settimeout(60)
    connection.sock.connect(SOCKET)
    connection.request(method, target, None if body is None else json.dumps(body))
    response = connection.getresponse()
    media_type = response.headers.get_content_type()
    content = '' if media_type == 'text/event-stream' else response.read().decode('latin-1')
    connection.close()
    if media_type.endswith('json'):
        content = json.loads(content, object_pairs_hook=unique_keys)
    return response.status, media_type, content


def strict(node):
    """Translates OpenAPI 3.0 schemas to draft 4, and forbids the keys that an object's schema does not list."""
    if isinstance(node, list):
        return [strict(item) for item in node]
    if not isinstance(node, dict):
        return node
    node = {key: strict(value) for key, value in node.items()}
    if node.get('nullable') is True:
        node['type'] = [node['type'], 'null']
    if 'properties' in node:
        node.setdefault('additionalProperties', False)
    return node


def unique_keys(pairs):
    assert len(dict(pairs)) == len(pairs), f'duplicate keys among {[key for key, _ in pairs]}'
    return dict(pairs)


class Api:
    def __init__(self):
        self.document = send('GET', '/openapi.json')[2]
        self.components = strict(self.document['components'])
        self.operations = [(operation['operationId'], method.upper(), path, operation)
                           for path, item in self.document['paths'].items()
                           for method, operation in item.items() if method != 'parameters']
        self.succeeded = set()
        self.problems = []

    def errors(self, schema, instance):
        return errors_of(jsonschema.Draft4Validator({**schema, 'components': self.components}), instance)

    def component_errors(self, name, instance):
        return self.errors({'$ref': '#/components/schemas/' + name}, instance)

    def call(self, name, *segments, body=None, expect=None, **query):
        """Retries while the cluster is busy with an earlier step. A write gets an unknown query parameter."""
        _, method, path, operation = next(entry for entry in self.operations if entry[0] == name)
        is_write = method != 'GET' and name != 'explain'
        problems = [f'undeclared parameter {key}' for key in query
                    if key not in [parameter['name'] for parameter in operation['parameters']]]
        if body is not None and expect is None:
            problems += self.errors(operation['requestBody']['content']['application/json']['schema'], body)
        target = re.sub(r'{\w+}', '{}', path).format(*(quote(segment, safe='') for segment in segments))
        target += '?' + urlencode({**query, **({'colour': 'blue'} if is_write else {})})
        deadline = time.monotonic() + 30
        while True:
            status, media_type, content = send(method, target, body)
            if status not in (409, 503) or status == expect or time.monotonic() > deadline:
                break
            time.sleep(0.05)
        described = operation['responses'].get(str(status), self.components['responses']['problem'])['content']
        problems += self.errors(described[media_type]['schema'], content) if media_type in described else [media_type]
        assert status < 300 if expect is None else status == expect, f'{method} {target}: {status} {content}'
        if status < 300:
            self.succeeded.add(name)
        if is_write and 'unknown_parameter' not in [warning['code'] for warning in content.get('warnings', [])]:
            problems.append('no warning about the unknown parameter')
        self.problems += [f'{method} {target}: {status}: {problem}' for problem in problems]
        return content


def resource(kind, name, **spec):
    return {'apiVersion': 'gw/v1', 'kind': kind, 'metadata': {'name': name, 'labels': {'team': 'a'}}, 'spec': spec}


def call_resources(api):
    upstream = f'http://127.0.0.1:{UPSTREAM_PORT}'
    objects = [resource('Policy', 'limit', rateLimit={'rate': '100/1s'}, headers={'request': {'set': {'x-a': {'inline': 'b'}}}}),
               resource('Route', 'limited', match={'hosts': ['limited.example']}, service='hello', policies=['limit']),
               resource('Consumer', 'ann', quota={'limit': 10, 'per': 'day'}),
               resource('Certificate', 'own', hosts=['demo.example'], internal={}),
               resource('Jwks', 'keys', url=f'https://127.0.0.1:{UPSTREAM_PORT}/keys', issuer='issuer'),
               resource('Webhook', 'hook', url=upstream + '/hook'),
               resource('Admin', 'viewer', role='viewer', certificates=['CN=viewer'])]
    regions = [region['name'] for region in api.call('listRegions')['regions']]
    endpoint = {'name': 'hello-1', 'address': f'127.0.0.1:{UPSTREAM_PORT}', 'region': regions[0]}
    objects += [resource('Service', 'hello', endpoints=[endpoint])] + [resource('Region', name) for name in regions]
    api.call('apply', body={'objects': objects, 'message': 'test'}, wait=30000)
    api.call('apply', body={'delete': [{'kind': 'Route', 'name': 'limited'}]}, dryRun='true')
    api.call('putResource', 'policy', 'extra', body=resource('Policy', 'extra', timeout='1s'))
    api.call('patchResource', 'policy', 'extra', body={'spec': {'timeout': '2s'}})
    api.call('patchResource', 'policy', 'extra', body={'spec': {'timeout': '3s'}}, message='a + b')
    message = api.call('listHistory')['items'][0]['message']
    report('a form-encoded message is stored as it was meant', [] if message == 'a + b' else [message])
    api.call('rollback', body={'kind': 'Policy', 'name': 'extra'})
    api.call('deleteResource', 'policy', 'extra')
    api.call('listResources', 'all', limit=1)
    api.call('listResources', 'route', selector='team=a', export='true', maxBytes=1)
    api.call('getResource', 'route', 'hello', revision=api.call('listHistory')['revision'])
    stored = []
    for item in api.call('listResources', 'all')['items']:
        stored += [item, api.call('getResource', item['kind'], item['metadata']['name'], effective='true')]
        api.call('getResourceState', item['kind'], item['metadata']['name'])
    validator = file_validator()
    report('the JSON Schema accepts the resources that the API returns',
           [f'{item["kind"]}: {error}' for item in stored for error in errors_of(validator, item)])
    api.call('getResource', 'route', 'absent', expect=404)
    api.call('putResource', 'policy', 'bad', body=resource('Policy', 'bad', timeot='1s'), expect=422)
    api.call('apply', body={'preconditions': [{'kind': 'Route', 'name': 'hello', 'revision': '0'}]}, expect=412)


def call_traffic(api):
    hold = {'reason': 'test', 'for': '1m'}
    region = api.call('listRegions')['regions'][-1]['name']
    api.call('patchResource', 'listener', 'http', body={'spec': {'mandatoryPolicies': ['limit']}}, wait=30000)
    api.call('explain', body={'url': 'http://demo.example/hello', 'headers': [{'name': 'a', 'value': 'b'}]})
    api.call('explain', body={'url': 'http://absent.example/'})
    api.call('getFailedRequest', FAILED_REQUEST_ID)
    api.call('refreshJwks', 'keys')
    api.call('tripBreaker', 'hello', body=hold)
    api.call('tripBreaker', 'hello:hello', body=hold)
    api.call('setEndpointHealth', body={'service': 'hello', 'endpoint': 'hello-1', 'state': 'down', **hold})
    api.call('addBan', body={'cidr': '192.0.2.0/24', **hold})
    fault = api.call('createFault', body={'kind': 'upstream', 'service': 'hello', **hold})
    token = api.call('createJoinToken', body={'uses': 2})
    api.call('listResources', 'policy')  # linearizable: the node has applied the writes above
    for name in ('hello', 'hello:hello', 'hello/hello-1'):
        api.call('getBreaker', name)
    api.call('getRegion', region)
    api.call('listLimits', policy='limit', key='127.0.0.1')
    for name, method, path, _ in api.operations:
        if method == 'GET' and '{' not in path:
            api.call(name)
    api.call('revokeJoinToken', token['id'])
    api.call('deleteFault', fault['id'])
    api.call('removeBan', '192.0.2.0/24')
    api.call('closeBreaker', 'hello', body=hold)
    api.call('resetBreaker', 'hello')
    for name in ('drainRegion', 'evacuateRegion', 'restoreRegion'):
        api.call(name, region, body={'force': True})


def call_cluster(api):
    members = api.call('listMembers')['members']
    api.call('runDrill', body={'kind': 'restore', 'dryRun': True})
    drill = api.call('runDrill', body={'kind': 'evacuate', 'region': members[-1]['region'], 'for': '5m', 'detach': True})
    api.call('listResources', 'policy')
    api.call('getDrill', drill['id'], wait='true')
    api.call('abortDrill', drill['id'])
    api.call('createDashboardLogin')
    api.call('setLogLevel', body={'module': 'all', 'level': 'info'}, node=members[1]['name'])
    api.call('drainNode')
    api.call('getReadiness', expect=503)
    api.call('undrainNode')
    api.call('finalizeUpgrade')
    api.call('exportKeys', body={'publicKey': base64.b64encode(bytes(range(32))).decode()})
    api.call('transferLeadership', body={'to': api.call('getLeader')['name']})
    api.call('setMemberRole', members[-1]['name'], body={'role': 'auto'})
    api.call('listDrills')
    api.call('rotateKeys')
    api.call('rotateMemberCertificates')
    api.call('removeMember', members[-1]['name'], force='true')


def misspelt_writes(api):
    revision = api.call('listResources', 'policy')['revision']
    for name, method, path, _ in api.operations:
        if method != 'GET' and name != 'explain':
            target = re.sub(r'{\w+}', 'hello', path.replace('{kind}', 'route')) + '?dryrun=true'
            status, _, content = send(method, target, {})
            if status != 400 or "'dryrun'" not in content['detail']:
                yield f'{method} {target}: {status} {content}'
    for query in ('dryRun', 'dryRun=True', 'dryRun=yes', 'dryRun=%zz', 'dryRun=false&dryRun=true', 'ifRevision=' + '0' * 2000):
        send('DELETE', '/v1/resources/route/hello?' + query)
    if api.call('listResources', 'policy')['revision'] != revision:
        yield 'the configuration changed'


def main():
    api = Api()
    names = [name for name, *_ in api.operations]
    references = set(re.findall(r'"#/components/schemas/(\w+)"', json.dumps(api.document)))
    report('operation IDs are unique, and references and components match',
           [name for name in names if names.count(name) > 1] + list(references ^ api.components['schemas'].keys()))
    report('no write runs with a misspelt or unreadable query parameter', list(misspelt_writes(api)))
    call_resources(api)
    call_traffic(api)
    call_cluster(api)
    report('requests and responses match the document, and have no undescribed keys', api.problems)
    report('every operation was called successfully', [name for name in names if name not in api.succeeded])
    report('the document accepts the examples that need no files or variables',
           [f'{place}: {error}' for place, example in examples() if not re.search(r'"(file|env)":|\${[A-Z]', json.dumps(example))
            for error in api.component_errors(example['kind'], example)])
    wrong = [('Resource', resource('Policy', 'a', timeot='1s')), ('Resource', resource('Policy', 'a', timeout=5)),
             ('Resource', resource('Polcy', 'a')), ('BanRequest', {'cidr': '192.0.2.1'}), ('Changed', {'changed': 'yes'}),
             ('Changed', {'changed': True, 'extra': 1}), ('Leader', {'id': '1', 'name': None, 'term': 1})]
    report('the document rejects wrong bodies', [str(case) for case in wrong if not api.component_errors(*case)])
    return exit_status()


if __name__ == '__main__':
    sys.exit(main())
