"""The repository's top-level folders, for the checks in this folder."""
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PRODUCT = 'base cli http model net node pki raft resilience store'.split()
ALL = PRODUCT + 'cmake deploy docs examples jepsen tests'.split()
