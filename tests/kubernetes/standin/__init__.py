"""A Kubernetes cluster for tests: the real control plane, with stand-in nodes that run the real image under runc.

It lives in network, mount and process namespaces of its own and keeps its files in memory, so nothing outlasts it.
docs/internals/system-tests.md says how to use it and how it differs from a real cluster.

    isolation, programs     the namespaces; Kubernetes, Helm and MinIO from conda-forge
    cluster, bucket         the whole, as tests see it; a place for backups
    control_plane, api      the real programs; a client of the API server
    nodes                   one process in place of all nodes, made of the other modules:
      pod, container, probes, environment, mounts, image, node_api     a kubelet and its runtime
      claims, network, names                                           storage, addresses and Services, DNS
"""
