#!/usr/bin/env python3
"""Prints docs/reference/metrics.md from the metric declarations in the C sources.

    metrics.py                 print the page
    metrics.py --compare FILE  fail unless each family in FILE, a scrape of /metrics, is as the page describes it

A node creates many families only after some event, so a scrape cannot list them all. This script reads the calls of the
registry (node/observe/metrics.h) instead. It fails on a call that it cannot read, and on a string that looks like a metric
name but has no declaration, so it cannot leave a family out.
"""
import re
import sys
from collections import namedtuple
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = "base http model net node pki raft resilience store".split()
REGISTRY = "node/observe/metrics.c"

# Labels that the declaring function adds only to another family.
FOREIGN_LABELS = {"gw_breaker_state": {"route"}}

# A family goes into the first section whose pattern matches the start of its name, after "gw_".
SECTIONS = [
    ("Requests", "http_|tcp_|tunnels_"),
    ("Client connections", "connections_|tls_|http2_|proxy_protocol_|listeners_"),
    ("Upstreams", "upstream_|retries_|hedges_|mirrors_|drain_|concurrency_|relay"),
    ("Health checks and circuit breakers", "health_|breaker_|route_breaker_|endpoint_|verdicts_"),
    ("Authentication, rate limits and bans", "auth_|revocations_|rate_limit_|shared_rate_|usage_|ban"),
    ("Load and resource limits", "busy_|desired_|shedding_|requests_shed_|event_loop_|slow_lane_|memory_|buffer|reads_|sockets_"),
    ("DNS discovery", "dns_"),
    ("Regions and DNS steering", "region_|entry_"),
    ("Configuration", "config_|resource_files_"),
    ("Raft", "raft_|apply_|state_"),
    ("Members and peer connections", "member|link_|joins_|clock_|node_certificate_"),
    ("Storage and backups", "lmdb_|disk_|backup|snapshots_"),
    ("Admin API and dashboard", "admin_|watch|live_|dashboard_"),
    ("Findings and telemetry", "finding|anomal|access_log_|trace_|webhook_|telemetry_|metrics_"),
    ("Node and process", ""),
]

INTRODUCTION = """# Metrics

<!-- Generated. To update: tests/reference/metrics.py >docs/reference/metrics.md -->

This page lists every metric family that `gwd` serves at `/metrics`. [Monitoring](../operations/monitoring.md) covers scraping,
the limit on series, alerts and dashboards.

- Many series appear only after the first event that they count, or only while their feature is configured.
- Counters start at 0 when the process starts.
- Histograms have `_bucket`, `_sum` and `_count` series.
- The label `route` is `_none` for a request that matched no route. Above the limit on series, label values become `_other`.
- The `reason` of `gw_http_errors_total` is a [reason code](reason-codes.md). The `condition` of `gw_finding` is listed under
  [status and findings](../operations/status.md).
"""

STRING = r'"(?:\\.|[^"\\\n])*"'
CHARACTER = r"'(?:\\.|[^'\\])+'"
FUNCTION = re.compile(r"^\w[^;{}#=]*?\b(\w+)\(([^;{}]*)\)\n\{\n(.*?)^\}", re.M | re.S)

Family = namedtuple("Family", "type labels help")
# A function that declares a metric. `name` and `help` are argument positions; `labels` is a position, or the keys themselves.
Declarer = namedtuple("Declarer", "type name help labels")


def read_source(path):
    """Returns the text without comments, and with adjacent string literals joined."""
    def simplify(match):
        if match[0].startswith('"'):
            return '"' + "".join(part[1:-1] for part in re.findall(STRING, match[0])) + '"'
        return "" if match[0].startswith("/") else "0"
    return re.sub(rf"{STRING}(?:\s*{STRING})*|{CHARACTER}|/\*.*?\*/", simplify, path.read_text(), flags=re.S)


def split_arguments(text):
    """Returns the arguments of the call whose opening parenthesis comes just before `text`."""
    arguments, depth, start = [], 0, 0
    for token in re.finditer(rf"{STRING}|[(){{}},]", text):
        depth += (token[0] in "({") - (token[0] in ")}")
        if depth < 0 or (depth == 0 and token[0] == ","):
            arguments.append(text[start:token.start()].strip())
            start = token.end()
        if depth < 0:
            break
    return arguments


def string_values(expression, before, source):
    """Returns the strings that an argument can be: a literal, both sides of a conditional, a local array or a macro."""
    if re.fullmatch(r"\w+", expression):
        found = re.findall(rf"\b{expression}\[\] =\s*({STRING})", before)[-1:]
        found = found or re.findall(rf"#define {expression}\s+({STRING})", source)
    elif re.fullmatch(rf"{STRING}|\w+\s*\?\s*{STRING}\s*:\s*{STRING}", expression):
        found = re.findall(STRING, expression)
    else:
        found = []
    return [text[1:-1].replace('\\"', '"') for text in found]


def label_keys(expression, before):
    """Returns the keys of a labels argument, or None if they are unknown. `before` is the function's text up to the call."""
    if re.fullmatch(r'none|SLICE\(""\)|\(struct slice\)\{(NULL, )?0\}', expression):
        return ()
    # A label buffer holds what was added since it was last emptied. label() in gauges.c empties it and adds one key.
    text = re.split(r"\bbuffer_(?:init|reset)\(&?labels|(?=\blabel\(&)", before + expression)[-1]
    if "labels" not in expression:
        text = expression
    keys = re.findall(r'label\(&?labels,\s*"(\w+)"|[",](\w+)=\\"', text)
    return tuple(dict.fromkeys(added or literal for added, literal in keys)) or None


def registry_calls(source):
    """Yields (name, Family) for each declaration in a file, including those made through the file's own wrappers."""
    declarers = {f"metrics_{kind}{unit}": Declarer(kind, 1, 2, 3)
                 for kind in ("counter", "gauge", "histogram") for unit in ("", "_seconds")}
    unread = len(re.findall(rf"\b({'|'.join(declarers)})\b", source))
    for function, signature, body in FUNCTION.findall(source):
        parameters = re.findall(r"(\w+)\s*(?:,|$)", signature)
        for call in re.finditer(rf"(?<![\w.>])({'|'.join(declarers)})\(", body):
            unread -= call[1].startswith("metrics_")
            declarer, before = declarers[call[1]], body[:call.start()]
            arguments = split_arguments(body[call.end():])
            name, help_text, labels = arguments[declarer.name], arguments[declarer.help], declarer.labels
            if isinstance(labels, int):
                labels = arguments[labels]
                labels = parameters.index(labels) if labels in parameters else label_keys(labels, before)
            if name in parameters and help_text in parameters:
                declarers[function] = Declarer(declarer.type, parameters.index(name), parameters.index(help_text), labels)
                continue
            names, helps = string_values(name, before, source), string_values(help_text, before, source)
            if not names or len(names) != len(helps) or not isinstance(labels, tuple):
                raise ValueError(f"cannot read the metric {name} in {function}(): expected string literals as its name "
                                 'and help, and metric_label(&labels, "KEY", ...) in the same function')
            for name, help_text in zip(names, helps):
                keys = tuple(key for key in labels if key not in FOREIGN_LABELS.get(name, ()))
                yield name, Family(declarer.type, keys, help_text)
    if unread != 0:
        raise ValueError("cannot read a use of the registry: expected a direct call inside a function")


def direct_output(source):
    """Yields (name, Family) for the families that a file writes as text, without the registry."""
    for name, help_text, kind in re.findall(r"# HELP (\w+) (.*?)\\n# TYPE \1 (\w+)", source):
        yield name, Family(kind, tuple(re.findall(r'metric_label\(&labels,\s*"(\w+)"', source)), help_text)
    for name, help_text, kind in re.findall(r'render_head\(out,\s*SLICE\("(\w+)"\),\s*"(.*?)",\s*"(\w+)"\)', source):
        yield name, Family(kind, (), help_text)


def collect():
    families, mentions = {}, {}
    for path in sorted(path for folder in FOLDERS for path in (ROOT / folder).rglob("*.[ch]")):
        if not re.search(r'metrics_|"gw_|# HELP', path.read_text()):
            continue
        file, source = str(path.relative_to(ROOT)), read_source(path)
        mentions.update((name, file) for name in re.findall(r'(?:"(?=gw_|process_)|# HELP )(\w+)', source))
        try:
            found = list(direct_output(source))
            if path.with_suffix(".c") != ROOT / REGISTRY:
                found += registry_calls(source)
        except ValueError as error:
            sys.exit(f"{file}: {error}")
        for name, family in found:
            if families.setdefault(name, family) != family:
                sys.exit(f"{file}: '{name}' is declared as {family}, but elsewhere as {families[name]}")
    for name in mentions.keys() - families.keys():
        sys.exit(f"{mentions[name]}: '{name}' looks like a metric, but no declaration of it was found")
    return families


def print_page(families):
    print(INTRODUCTION, end="")
    remaining = sorted(families)
    for title, pattern in SECTIONS:
        print(f"\n## {title}\n\n| metric | type | labels | description |\n| --- | --- | --- | --- |")
        for name in [name for name in remaining if re.match(pattern, name.removeprefix("gw_"))]:
            remaining.remove(name)
            family = families[name]
            labels = ", ".join(f"`{key}`" for key in family.labels)
            help_text = re.sub(r"(?<!\w)_\w+", r"`\g<0>`", family.help)
            print(f"| `{name}` | {family.type} | {labels} | {help_text} |")


def compare(families, scrape):
    served = re.findall(r"^# HELP (\w+) (.*)\n# TYPE \1 (\w+)\n((?:\w.*\n)*)", scrape, re.M)
    if not served:
        sys.exit("the scrape has no metrics")
    for name, help_text, kind, samples in served:
        keys = [key for key in re.findall(rf"(\w+)={STRING}", samples) if key != "le"]
        family = Family(kind, tuple(dict.fromkeys(keys)), help_text)
        if family != families.get(name):
            sys.exit(f"'{name}' is served as {family}, but the page has {families.get(name)}")


if __name__ == "__main__":
    if len(sys.argv) == 1:
        print_page(collect())
    elif len(sys.argv) == 3 and sys.argv[1] == "--compare":
        compare(collect(), Path(sys.argv[2]).read_text())
    else:
        sys.exit(__doc__)
