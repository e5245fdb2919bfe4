"""Real processes for tests and benchmarks. docs/internals/development.md has an example."""
from harness.cluster import NO_LOGIN, PASSWORD, PASSWORDS, Cluster
from harness.load import Load
from harness.network import Network
from harness.node import Node
from harness.programs import BIN, ROOT, SEED, released, run_tool, tool
from harness.waiting import PATIENCE_SECONDS, eventually

__all__ = ["BIN", "NO_LOGIN", "PASSWORD", "PASSWORDS", "PATIENCE_SECONDS", "ROOT", "SEED", "Cluster", "Load", "Network", "Node",
           "eventually", "released", "run_tool", "tool"]
