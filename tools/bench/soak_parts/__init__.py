"""The workloads and checkers of tools/bench/soak.py."""
