"""Runs casbook's programs on this machine for the tests, the demo and the benchmarks. Nothing here needs root.

Each module imports only modules that stand above it in this list:

  polling     waits for a condition
  addresses   chooses loopback addresses and ports
  workspace   owns folders and processes, and removes them at the end
  process     starts and ends processes
  etcd        runs an etcd server
  host        writes the configuration of a host, and runs its daemon and its gateway
  group       configures a cluster and finds its leader
  client      sends requests to gateways, and follows their redirects
  deployment  runs several groups and their etcd

What only tests need is in tests/support/python/scene.py and tests/gateway/cases.py.
"""
