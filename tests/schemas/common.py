"""Shared by the checks of the JSON Schema and of /openapi.json. Results follow tests/lib/tap.sh."""
import json
import os
import re
import subprocess
from pathlib import Path

import jsonschema
import yaml

ROOT = Path(os.environ['GW_ROOT'])
GWCTL = os.environ['GW_BIN'] + '/gwctl'
failures = 0


class Loader(yaml.SafeLoader):
    """Resolves plain scalars as YAML 1.2 does, which editors use: no timestamps, no `yes`, no base 60."""
    yaml_implicit_resolvers = {}


for tag, pattern in (('null', r'~|null|Null|NULL|'), ('bool', r'true|True|TRUE|false|False|FALSE'), ('merge', '<<'),
                     ('int', r'[-+]?(0|[1-9][0-9]*)'), ('float', r'[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?')):
    Loader.add_implicit_resolver('tag:yaml.org,2002:' + tag, re.compile(f'^({pattern})$'), None)


def documents(text):
    return list(yaml.load_all(text, Loader))


def report(name, problems):
    global failures
    failures += bool(problems)
    print(('not ok ' if problems else 'ok ') + name, flush=True)
    for problem in problems[:40]:
        print('# ' + problem[:300])


def exit_status():
    return 1 if failures else 0


def errors_of(validator, instance):
    found = (jsonschema.exceptions.best_match([error]) for error in validator.iter_errors(instance))
    return ['.'.join(map(str, error.absolute_path)) + ': ' + error.message for error in found]


def file_validator(*arguments):
    schema = json.loads(subprocess.check_output([GWCTL, 'schema', *arguments, '-o', 'json']))
    return jsonschema.Draft7Validator(schema)


def examples():
    """Yields (place, resource) for the example files and for the resources in the manual's YAML blocks."""
    texts = [(path, path.read_text()) for pattern in ('examples/*.yaml', 'deploy/compose/*.config.yaml')
             for path in sorted(ROOT.glob(pattern))]
    for path in [ROOT / 'README.md', *sorted(ROOT.glob('docs/**/*.md'))]:
        blocks = re.findall(r'^```yaml.*?\n(.*?)^```', path.read_text(), re.S | re.M)
        texts += [(path, block) for block in blocks if re.search(r'^kind:', block, re.M)]
    for path, text in texts:
        for document in filter(None, documents(text)):
            for item in document.get('items', [document]):
                yield path.relative_to(ROOT), {'apiVersion': 'gw/v1', 'metadata': {'name': 'example'}, **item}
