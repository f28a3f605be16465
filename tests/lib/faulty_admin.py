#!/usr/bin/env python3
"""Forwards admin API requests from one UNIX socket to another, with one fault.

    faulty_admin.py LISTEN NODE CONTROL

The file CONTROL holds "FAULT N" and is read for each request. FAULT hits the Nth list request or
committing apply since the file last changed. With N 0 it hits all of them. See Handler.forward.
"""
import http.client
import http.server
import json
import os
import socket
import socketserver
import sys

LISTEN, NODE, CONTROL = sys.argv[1:]


def call(method, path, body=None, headers=None):
    link = http.client.HTTPConnection('node')
    link.sock = socket.socket(socket.AF_UNIX)
    link.sock.connect(NODE)
    link.request(method, path, body, headers or {})
    response = link.getresponse()
    return response.status, response.read()


class Handler(http.server.BaseHTTPRequestHandler):
    version, count = None, 0

    def due_fault(self):
        with open(CONTROL) as control:
            fault, number = control.read().split()
            version = os.fstat(control.fileno()).st_mtime_ns
        if version != Handler.version:
            Handler.version, Handler.count = version, 0
        is_commit = self.command == 'POST' and 'dryRun' not in self.path
        if not (is_commit if fault in ('reject', 'election', 'race') else self.path.startswith('/v1/resources/')):
            return None
        Handler.count += 1
        return fault if int(number) in (0, Handler.count) else None

    def forward(self):
        fault = self.due_fault()
        body = self.rfile.read(int(self.headers.get('content-length', 0)))
        if fault == 'close':
            return
        if fault == 'write':
            call('DELETE', '/v1/resources/route/victim')
        if fault == 'race':
            call('PATCH', '/v1/resources/listener/http', b'{"metadata": {"labels": {"by": "hand"}}}')
        if fault == 'reject':
            status, body = 503, b'{"code": "disk_low", "detail": "injected"}'
        elif fault == 'election':
            status, body = 503, b'{"code": "no_quorum", "detail": "injected"}'
        elif fault == 'compacted' and 'continue=' in self.path:
            status, body = 410, b'{"code": "compacted", "detail": "injected"}'
        else:
            status, body = call(self.command, self.path, body, dict(self.headers))
        if fault == 'newer':
            page = json.loads(body)
            page['items'][-1]['spec']['fromTheFuture'] = True
            body = json.dumps(page).encode()
        body = {'half': body[:len(body) // 2], 'empty': b''}.get(fault, body)
        self.send_response(status)
        self.send_header('content-length', len(body) + (fault == 'short'))
        self.end_headers()
        if body:
            self.wfile.write(body)

    do_GET = do_POST = forward

    def log_message(self, *_):
        pass


socketserver.UnixStreamServer(LISTEN, Handler).serve_forever()
