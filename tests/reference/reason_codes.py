#!/usr/bin/env python3
"""Prints docs/reference/reason-codes.md from the tables REASONS and GW_RESULTS, and from grpc_status_of()."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

CLIENT_CLOSED = "499"
# grpc_status_for() in node/proxy/forward/local_reply.c overrides grpc_status_of() for this status.
GRPC_OVERRIDES = {"413": "8 `RESOURCE_EXHAUSTED`"}

PROXY = """# Reason codes and error codes

<!-- Generated. To update: tests/reference/reason_codes.py >docs/reference/reason-codes.md -->

## Reason codes of the proxy

A reason code says why the gateway itself rejected or ended a request. The same code appears in these places:

- the `gw-reason` response header, unless `reasonHeader` of the [Cluster](resources/cluster.md) is `false`;
- `reason` in the `application/problem+json` body, where `detail` describes it;
- `reason` in the [access log](../operations/access-log.md);
- the `reason` label of [`gw_http_errors_total`](metrics.md#requests).

The table has each code's default status; a policy that configures its own status overrides it. If the response has already
started, its status stays. Status 499 is only recorded and never sent. A gRPC client gets 4 `DEADLINE_EXCEEDED` for any 5xx
reason once its `grpc-timeout` has passed. Match on the code, because the descriptions can change in any release.

| reason | HTTP status | gRPC status | meaning |
| --- | --- | --- | --- |"""

ADMIN = """
## Error codes of the admin API

An error response of the [admin API](admin-api.md) is a problem document. Its `code` is one of the following, and its `detail`
names the cause. `gwctl` exits with the corresponding [exit code](gwctl.md#exit-codes).

| code | HTTP status | `gwctl` exit code | meaning |
| --- | --- | --- | --- |"""


def read_table(file, macro):
    """Returns the rows of an X macro whose columns are a name, then numbers and strings. The name is left out."""
    text = (ROOT / file).read_text().replace("\\\n", " ")
    body = re.sub(r'"\s+"', "", re.search(rf"#define {macro}\(X\)(.*)", text)[1])
    row = r'X\(\w+((?:,\s*(?:\d+|"[^"]*"))+)\)'
    rest = re.sub(row, "", body).strip()
    if rest:
        sys.exit(f"{file}: cannot read this part of {macro}: {rest}")
    return [[value.strip('"') for value in re.findall(r'\d+|"[^"]*"', values)] for values in re.findall(row, body)]


def read_grpc_statuses():
    """Returns the gRPC status for each HTTP status, and for "default"."""
    body = re.search(r"^unsigned grpc_status_of\(.*?^\}", (ROOT / "http/grpc.c").read_text(), re.M | re.S)[0]
    branches = re.findall(r"((?:\s*(?:case \d+|default):)+)\s*return (\d+); /\* (\w+) \*/", body)
    if len(branches) != body.count("return"):
        sys.exit("http/grpc.c: cannot read grpc_status_of(): expected 'return NUMBER; /* NAME */' in each branch")
    return {status: f"{number} `{name}`" for cases, number, name in branches for status in re.findall(r"\d+|default", cases)}


def main():
    grpc = {**read_grpc_statuses(), **GRPC_OVERRIDES, CLIENT_CLOSED: "none"}
    print(PROXY)
    for status, code, meaning in sorted(read_table("node/proxy/worker/reason.h", "REASONS")):
        if code:
            print(f"| `{code}` | {status} | {grpc.get(status, grpc['default'])} | {meaning} |")
    print(ADMIN)
    for status, exit_code, code, meaning in sorted(read_table("base/error.h", "GW_RESULTS")):
        if code != "ok":
            print(f"| `{code}` | {status} | {exit_code} | {meaning} |")


if __name__ == "__main__":
    main()
