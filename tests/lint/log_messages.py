#!/usr/bin/env python3
"""Prints the log_event() calls that have no LOG_MESSAGE, and exits with 1 if there is one."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CALL = re.compile(r'\blog_event\((?:"(?:\\.|[^"\\])*"|[^";])*;')

status = 0
for folder in 'base', 'cli', 'http', 'model', 'net', 'node', 'pki', 'raft', 'resilience', 'store':
    for path in sorted((ROOT / folder).rglob('*.c')):
        text = path.read_text()
        for call in CALL.finditer(text):
            if 'LOG_MESSAGE(' not in call.group():
                line = text.count('\n', 0, call.start()) + 1
                print(f'{path.relative_to(ROOT)}:{line}: add a LOG_MESSAGE (base/log.h)')
                status = 1
sys.exit(status)
