"""Checks `gwctl schema -o json` with python3-jsonschema, and compares its verdicts with those of `gwctl validate`."""
import json
import os
import subprocess
import sys

import jsonschema

from common import GWCTL, documents, errors_of, examples, exit_status, file_validator, report

# One field of each type. VALUE is replaced with each of the VALUES.
FIELDS = [
    ('Policy', '{timeout: VALUE}'),
    ('Policy', '{bodyBytes: VALUE}'),
    ('Policy', '{rateLimit: {rate: VALUE}}'),
    ('Policy', '{retry: {max: VALUE}}'),
    ('Policy', '{retry: {methods: [VALUE]}}'),
    ('Policy', '{retry: VALUE}'),
    ('Policy', '{accessLog: {sample: VALUE}}'),
    ('Policy', '{addresses: {deny: [VALUE]}}'),
    ('Policy', '{auth: {apiKey: VALUE}}'),
    ('Policy', '{headers: {request: {set: {x-a: VALUE}}}}'),
    ('Consumer', '{disabled: VALUE}'),
    ('Cluster', '{raft: {voters: VALUE}}'),
    ('Service', '{endpoints: [{name: a, address: VALUE}]}'),
    ('Service', '{endpoints: [{name: a, address: "a:1"}], health: {expect: [VALUE]}}'),
    ('Route', '{match: {hosts: [VALUE]}, respond: {status: 200}}'),
    ('Route', '{match: {path: VALUE}, respond: {status: 200}}'),
    ('Route', '{match: {path: {prefix: VALUE}}, respond: {status: 200}}'),
    ('Route', '{respond: {status: 200, body: VALUE}}'),
]
VALUES = '''null | true | True | FALSE | "true" | yes | off | 0 | 3 | "3" | +3 | 3.0 | 3e0 | 200 | "+200"
| 2xx | 2XX | auto | Auto | 500ms | 1m30s | 1m 30s | 1.5s | .5s | 2 minutes | 5S | 1w | 10MB
| 10 mb | 1.5KiB | 1Gi | 512 bytes | 100/s | 100/min | 100/1m30s | 100 / s | 100r/s | 0.5/s | 5%
| 2.5 % | get | GET | 10.0.0.0/8 | "::1" | "a.example:80" | "http://a.example:80" | a.example
| A.example. | "*.example.com" | bücher.example | /a | /büro | "" | "${GW_UNSET:-3}"
| "${GW_UNSET:-5}s" | "${GW_UNSET:-true}" | {} | [] | {prefix: /a} | {prefix: /a, exact: null}
| {inline: text} | {base64: aGk=} | {env: GW_TEXT} | {nodeFile: /srv/a}'''.replace('\n', ' ').split(' | ')

HEAD = 'apiVersion: gw/v1, kind: Policy, metadata: {name: a}'
GOOD_DOCUMENTS = [
    f'{{{HEAD}}}',
    '{apiVersion: gw/v1, kind: Region, metadata: {name: a}, spec: null, status: {a: 1}}',
    f'[{{{HEAD}}}]',
    f'{{apiVersion: gw/v1, kind: List, items: [{{{HEAD}}}]}}',
    f'{{kind: PolicyList, items: [[{{{HEAD}}}]]}}',
    f'{{x-common: &common {{timeout: 1s}}, {HEAD}, spec: *common}}',
    f'{{revision: "1", stale: false, items: [{{{HEAD}}}]}}',
    f'{{{HEAD}, spec: {{<<: {{timeout: 1s}}}}}}',
    f'{{{HEAD}, spec: {{auth: {{apiKey: null, basic: null, clientCert: null}}}}}}',
]
BAD_DOCUMENTS = [
    'text',
    '{kind: Policy, metadata: {name: a}}',
    '{apiVersion: gw/v2, kind: Policy, metadata: {name: a}}',
    '{apiVersion: gw/v1, kind: policy, metadata: {name: a}, spec: {timeot: 1s}}',
    '{apiVersion: gw/v1, kind: Polcy, metadata: {name: a}}',
    '{apiVersion: gw/v1, kind: Policy, metadata: {name: A_}}',
    '{apiVersion: gw/v1, kind: Policy, metadata: {}}',
    '{apiVersion: gw/v1, kind: Listener, metadata: {name: a}}',
    f'{{{HEAD}, specs: {{}}}}',
    f'[{{{HEAD}, spec: {{timeot: 1s}}}}]',
    f'{{apiVersion: gw/v1, kind: List, items: [{{{HEAD}, spec: {{timeot: 1s}}}}]}}',
]
BAD_SPECS = [
    ('Policy', '{timeot: 1s}'),
    ('Policy', '{timeout: 5}'),
    ('Policy', '{timeout: soon}'),
    ('Policy', '{bodyBytes: 10 apples}'),
    ('Policy', '{retry: {max: 1000000}}'),
    ('Policy', '{retry: {max: many}}'),
    ('Policy', '{retry: {methods: GET}}'),
    ('Policy', '{rateLimit: {}}'),
    ('Policy', '{rateLimit: {rate: null}}'),
    ('Policy', '{auth: null}'),
    ('Policy', '{auth: {jwt: null}}'),
    ('Policy', '{headers: {response: {set: {x-a: {env: GW_TEXT}}}}}'),
    ('Consumer', '{disabled: maybe}'),
    ('Cluster', '{raft: {voters: 2}}'),
    ('Certificate', '{chain: {nodeFile: /a}}'),
    ('Certificate', '{chain: {nodeFile: /a}, key: {inline: secret}}'),
    ('Route', '{match: {path: {prefix: /a, exact: /b}}, respond: {status: 200}}'),
    ('Route', '{match: {path: {}}, respond: {status: 200}}'),
    ('Route', '{match: {path: {prefix: a}}, respond: {status: 200}}'),
    ('Route', '{respond: {status: 200}, retry: {mx: 1}}'),
]


def resource(kind, spec, name='a'):
    return f'{{apiVersion: gw/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {spec}}}'


def validate(text):
    return subprocess.run([GWCTL, 'validate', '-f', '-', '-o', 'json'], input=text, text=True, capture_output=True,
                          env={**os.environ, 'GW_TEXT': 'text'})


def compare_values(validator):
    """Each line of the input is one document, so an error's line identifies the value."""
    problems = []
    for kind, template in FIELDS:
        lines = ['--- ' + resource(kind, template.replace('VALUE', value), f'a{i}') for i, value in enumerate(VALUES)]
        errors = json.loads(validate('\n'.join(lines)).stderr)['errors']
        rejected = {error['line'] for error in errors if error['code'] not in ('route_clash', 'other_cluster')}
        accepted = [line for number, line in enumerate(lines, 1) if number not in rejected]
        if not 0 < len(accepted) < len(lines):
            problems.append(f'{template}: gwctl accepts {len(accepted)} of {len(lines)} values')
        problems += [f'{line}: {error}' for line in accepted for error in errors_of(validator, documents(line)[0])]
    return problems


def compare_documents(validator, texts, is_valid):
    problems = []
    for text in texts:
        if validator.is_valid(documents(text)[0]) != is_valid:
            problems.append(f'the schema {"rejects" if is_valid else "accepts"} {text}')
        if (validate(text).returncode == 0) != is_valid:
            problems.append(f'gwctl {"rejects" if is_valid else "accepts"} {text}')
    return problems


def wrong_defaults(validator):
    for name, definition in validator.schema['definitions'].items():
        for key, field in definition['properties'].items():
            if 'default' in field:
                yield from (f'{name}.{key}: {e}' for e in errors_of(validator.evolve(schema=field), field['default']))


def main():
    validator = file_validator()
    jsonschema.Draft7Validator.check_schema(validator.schema)
    kinds = validator.schema['definitions']['Resource']['properties']['kind']['anyOf'][0]['enum']
    by_kind = {kind: file_validator(kind) for kind in kinds}
    found = list(examples())
    report('the schemas accept the examples and the resources in the manual',
           [f'{place}: {error}' for place, example in found for schema in (validator, by_kind[example['kind']])
            for error in errors_of(schema, example)] + ([] if len(found) > 30 else [f'only {len(found)} examples']))
    report('the schema accepts every spelling that gwctl accepts', compare_values(validator))
    report('both accept arrays, lists, merge keys and empty authentication methods',
           compare_documents(validator, GOOD_DOCUMENTS, True))
    report('both reject wrong documents',
           compare_documents(validator, BAD_DOCUMENTS + [resource(*bad) for bad in BAD_SPECS], False))
    report('the schema of one kind rejects them too',
           [spec for kind, spec in BAD_SPECS if by_kind[kind].is_valid(documents(resource(kind, spec))[0])])
    report('every default is valid', list(wrong_defaults(validator)))
    field = file_validator('route.spec.retry.max')
    report('a field has its own schema, with a description and a default',
           [] if field.is_valid(2) and not field.is_valid('x') and {'description', 'default'} <= field.schema.keys()
           else [str(field.schema)])
    return exit_status()


if __name__ == '__main__':
    sys.exit(main())
