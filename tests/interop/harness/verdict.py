"""Decides from the three results of a scenario whether it passes."""
import re

from .processes import ROOT
from .scenario import WrongStatus

EXCEPTIONS_HEADING = 'Requests that are rejected although nginx and HAProxy serve them'
REJECTIONS = {400, 405, 417, 501, 505}


def documented_exceptions():
    """Returns the first cell of each row in the table of exceptions."""
    page = (ROOT / 'docs/reference/http.md').read_text()
    section = re.search(rf'^#+ {EXCEPTIONS_HEADING}\n(.*?)(?=^#|\Z)', page, re.M | re.S)
    return re.findall(r'^\| (.*?) \|', section[1], re.M)[2:] if section else []


def judge(exception, documented, ours, peers):
    """Returns (passed, remark). `ours` and each of `peers` is None for success, or the error."""
    served_by_peers = sum(error is None for error in peers)
    if ours is not None and served_by_peers == 0:
        return False, 'no proxy passes, so the scenario is broken'
    if exception:
        if not any(exception in row for row in documented):
            return False, f"docs/reference/http.md has no exception '{exception}'"
        if ours is None:
            return False, 'served, although docs/reference/http.md says that it is rejected'
        if not isinstance(ours, WrongStatus) or ours.status not in REJECTIONS:
            return False, 'failed, but not with a rejection'
        return True, 'documented exception'
    if ours is None:
        return True, ''
    if served_by_peers == len(peers):
        return False, 'both peers pass'
    return True, 'only one peer passes'


def self_test():
    """Returns the cases that judge() decides wrongly."""
    failed, rejected = WrongStatus(502, 200, b''), WrongStatus(400, 200, b'')
    cases = [
        ('', None, [None, None], True),
        ('', None, [failed, failed], True),
        ('', failed, [None, failed], True),
        ('', failed, [None, None], False),
        ('', rejected, [None, None], False),
        ('', failed, [failed, failed], False),
        ('NUL', rejected, [None, None], True),
        ('NUL', None, [None, None], False),
        ('NUL', failed, [None, None], False),
        ('NUL', rejected, [failed, failed], False),
        ('undocumented', rejected, [None, None], False),
    ]
    return [case for case in cases if judge(case[0], ['a NUL byte'], case[1], case[2])[0] != case[3]]
