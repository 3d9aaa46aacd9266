"""Runs casbook's programs on this machine for the tests, the demo and the benchmarks. Nothing here needs root.

What only tests need is in tests/support/python/scene.py and tests/gateway/cases.py.
"""
