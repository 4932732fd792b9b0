- { name: Contents, href: index.md }
- name: Start
  items:
    - { name: Tutorial, href: tutorial.md }
    - { name: Concepts, href: concepts.md }
- name: Build a service
  items:
    - { name: Typed state machines, href: typed.md }
    - { name: Hosting, href: hosting.md }
    - { name: Entities, href: sharding.md }
    - { name: Messages and effects, href: messages.md }
    - { name: Finding and watching, href: finding.md }
    - { name: Changing a service, href: versions.md }
    - { name: Running work on one node, href: singleton.md }
    - { name: Reading the log, href: log.md }
    - { name: Testing a service, href: testing-services.md }
    - { name: Aspire, href: aspire.md }
- name: Operate
  items:
    - { name: Installing and deploying, href: deploying.md }
    - { name: Operating a cluster, href: operating.md }
    - { name: Monitoring, href: monitoring.md }
    - { name: Inspecting a service, href: inspecting.md }
    - { name: Security, href: security.md }
    - { name: Backup and restore, href: backup.md }
    - { name: Disaster recovery, href: recovery.md }
    - { name: Upgrading AkkaPaxos, href: upgrading.md }
- name: The etcd store
  items:
    - { name: Running the store, href: store.md }
    - { name: .NET clients, href: client.md }
    - { name: Users and roles, href: access-control.md }
    - { name: Migrating, href: from-etcd.md }
- name: Lab
  items:
    - { name: Playground, href: lab/playground.md }
    - { name: Three questions about Paxos, href: lab/questions.md }
    - { name: Writing lessons, href: lab/lessons.md }
    - { name: Testing the protocol, href: lab/testing.md }
    - { name: Scenarios, href: lab/scenarios.md }
    - { name: Scenario tests, href: lab/scenario-tests.md }
    - { name: Simulation, href: lab/simulation.md }
    - { name: Guided search, href: lab/search.md }
    - { name: Linearizability checker, href: lab/linearizability.md }
    - { name: Experiments, href: lab/experiments.md }
    - { name: Writing roles from scratch, href: lab/own-roles.md }
    - { name: EPaxos, href: lab/epaxos.md }
    - { name: Matchmaker Paxos, href: lab/matchmaker.md }
    - { name: Wide-area studies, href: lab/wide-area.md }
- name: Reference
  items:
    - { name: Troubleshooting, href: problems.md }
    - { name: Configuration, href: configuration.md }
    - { name: Limits, href: limits.md }
    - { name: Benchmarks, href: figures.md }
    - { name: Glossary, href: glossary.md }
    - name: For services
      items:
        - { name: Serialization, href: serialization.md }
        - { name: Version rules, href: version-rules.md }
        - { name: Rules of messages and effects, href: message-rules.md }
        - { name: Parked work, href: parked-work.md }
        - { name: Analyzer, href: analyzer.md }
        - { name: TestKit reference, href: testkit.md }
        - { name: Host reference, href: host-reference.md }
        - { name: Other ways to embed a node, href: embedding.md }
        - { name: In an existing application, href: existing-applications.md }
        - { name: Groups and leaders, href: groups.md }
        - { name: Low-level state machines, href: state-machines.md }
    - name: For operators
      items:
        - { name: The akkapaxos program, href: program.md }
        - { name: Placement, href: placement.md }
        - { name: Cluster names and lineage, href: clusters.md }
        - { name: Membership rules, href: membership.md }
        - { name: Network, href: network.md }
        - { name: Storage, href: storage.md }
        - { name: Backup rules, href: backup-rules.md }
        - { name: Skipping an operation, href: skipping.md }
        - { name: Metrics and traces, href: metrics.md }
        - { name: Admin endpoints, href: admin-api.md }
        - { name: Certificates, href: certificates.md }
        - { name: Helm charts, href: helm.md }
    - name: For clients of the store
      items:
        - { name: etcd compatibility, href: etcd.md }
        - { name: Client reference, href: client-reference.md }
        - { name: Leases for Akka.Cluster, href: leases.md }
- name: Internals
  items:
    - { name: Architecture, href: architecture.md }
    - { name: Actors and messages, href: lab/actors.md }
    - { name: Departures from PMMC, href: pmmc.md }
    - { name: Akka.NET pitfalls, href: akka.md }
    - { name: Contributing, href: ../CONTRIBUTING.md }
    - { name: Security policy, href: ../SECURITY.md }
