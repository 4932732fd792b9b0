- { name: Contents, href: index.md }
- name: Launch a cluster
  items:
    - { name: Launching a cluster, href: cluster/launching.md }
    - { name: Concepts, href: cluster/concepts.md }
    - { name: Actors and messages, href: cluster/actors.md }
    - { name: Installing and deploying, href: cluster/deploying.md }
    - { name: Helm charts, href: ../deploy/helm/README.md }
- name: Test with scenarios
  items:
    - { name: Scenario tests, href: testing/scenario-tests.md }
    - { name: Scenarios, href: testing/scenarios.md }
    - { name: Unit tests, href: testing/unit-tests.md }
    - { name: Simulation, href: testing/simulation.md }
    - { name: Guided search, href: testing/search.md }
    - { name: Linearizability checker, href: testing/linearizability.md }
    - { name: Playground, href: testing/playground.md }
    - { name: Classic runs, href: ../tests/AkkaPaxos.Scenarios/README.md }
    - { name: Writing lessons, href: ../src/AkkaPaxos.Cli/Lab/Play/README.md }
- name: Extend it with roles
  items:
    - { name: Experiments, href: extending/experiments.md }
    - { name: Writing roles from scratch, href: extending/own-roles.md }
    - { name: Measuring variants, href: extending/measuring.md }
    - { name: Wide-area studies, href: extending/wide-area.md }
- name: Build a service
  items:
    - { name: Tutorial, href: services/tutorial.md }
    - { name: Add it to your Akka cluster, href: services/akka-cluster.md }
    - { name: Typed state machines, href: services/typed-api.md }
    - { name: Hosting, href: services/hosting.md }
    - { name: Entities, href: services/entities.md }
    - { name: Messages and effects, href: services/messages.md }
    - { name: "Listing, watching and projections", href: services/queries.md }
    - { name: Versioning a service, href: services/versioning.md }
    - { name: Testing a service, href: services/testing-services.md }
    - { name: Background jobs, href: services/background-jobs.md }
    - { name: Serialization, href: services/serialization.md }
    - { name: Embedding in an existing application, href: services/embedding.md }
    - { name: Groups and leaders, href: services/groups.md }
    - { name: Low-level state machines, href: services/low-level-api.md }
- name: Use the key-value store
  items:
    - { name: etcd compatibility, href: store/etcd.md }
    - { name: .NET clients, href: store/clients.md }
    - { name: Users and roles, href: store/access-control.md }
    - { name: Migrating from etcd or ZooKeeper, href: store/migrating.md }
    - { name: Leases for Akka.Cluster, href: store/akka-leases.md }
- name: Operate
  items:
    - { name: Operating a cluster, href: operations/operating.md }
    - { name: Troubleshooting, href: operations/troubleshooting.md }
    - { name: Monitoring, href: operations/monitoring.md }
    - { name: Inspecting a service, href: operations/inspecting.md }
    - { name: Parked work, href: operations/parked-work.md }
    - { name: Skipping an operation, href: operations/skipping.md }
    - { name: Security, href: operations/security.md }
    - { name: Backup and restore, href: operations/backup.md }
    - { name: Erasing deleted data, href: operations/erasing.md }
    - { name: Disaster recovery, href: operations/recovery.md }
    - { name: Upgrading AkkaPaxos, href: operations/upgrading.md }
    - { name: Placement, href: operations/placement.md }
    - { name: Regrouping, href: operations/regrouping.md }
    - { name: Network, href: operations/network.md }
    - { name: Storage, href: operations/storage.md }
- name: Reference
  items:
    - { name: Configuration, href: reference/configuration.md }
    - { name: Command line, href: reference/cli.md }
    - { name: Admin API, href: reference/admin-api.md }
    - { name: Limits, href: reference/limits.md }
    - { name: Benchmarks, href: reference/benchmarks.md }
    - { name: Glossary, href: reference/glossary.md }
- name: Internals
  items:
    - { name: Architecture, href: internals/architecture.md }
    - { name: Contributing, href: ../CONTRIBUTING.md }
    - { name: Security policy, href: ../SECURITY.md }
