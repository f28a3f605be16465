#!/usr/bin/env python3
"""Prints the log_event() calls that have no LOG_MESSAGE, and exits with 1 if there is one."""
import re
import sys

from folders import PRODUCT, ROOT

CALL = re.compile(r'\blog_event\((?:"(?:\\.|[^"\\])*"|[^";])*;')

status = 0
for folder in PRODUCT:
    for path in sorted((ROOT / folder).rglob('*.c')):
        text = path.read_text()
        for call in CALL.finditer(text):
            if 'LOG_MESSAGE(' not in call.group():
                line = text.count('\n', 0, call.start()) + 1
                print(f'{path.relative_to(ROOT)}:{line}: add a LOG_MESSAGE (base/log.h)')
                status = 1
sys.exit(status)
