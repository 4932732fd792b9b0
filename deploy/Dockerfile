# An AkkaPaxos node. From the root of the checkout (use linux-arm64 on Arm, Apple silicon included):
#   scripts/pack --program linux-x64
#   docker build -t akkapaxos -f deploy/Dockerfile .
FROM debian:bookworm-slim

# .NET uses OpenSSL for checksums, tokens and TLS. The public CAs are for span export and imports.
RUN apt-get update \
 && apt-get install -y --no-install-recommends libssl3 ca-certificates \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --system --uid 2379 --home-dir /var/lib/akkapaxos --create-home akkapaxos

# Installs the programs that match the architecture of the base image. The native one executes akkapaxos-jit for what needs the JIT.
# scripts/pack cannot cross-compile the native one; without it, the image runs the JIT build.
RUN --mount=type=bind,source=.build/programs,target=/programs \
    platform=linux-$(dpkg --print-architecture | sed s/amd64/x64/) \
 && { test -f /programs/akkapaxos-$platform || { echo "Run scripts/pack --program $platform first." >&2; exit 1; }; } \
 && install -m 755 /programs/akkapaxos-$platform /usr/local/bin/akkapaxos-jit \
 && if test -f /programs/akkapaxos-$platform-native; \
    then install -m 755 /programs/akkapaxos-$platform-native /usr/local/bin/akkapaxos; \
    else ln -s akkapaxos-jit /usr/local/bin/akkapaxos; fi \
 && ln -s akkapaxos /usr/local/bin/etcd \
 && ln -s akkapaxos /usr/local/bin/etcdutl

# The JIT build unpacks its native libraries once. A 64 MiB gen0 budget saves a seventh of the CPU time.
ENV DOTNET_BUNDLE_EXTRACT_BASE_DIR=/tmp/akkapaxos
ENV DOTNET_GCgen0size=4000000
# A configuration file, AKKAPAXOS__ variables and --set override these.
ENV AKKAPAXOS_DEFAULT__DATA_DIRECTORY=/var/lib/akkapaxos/data
ENV AKKAPAXOS_DEFAULT__GATEWAY__HOST=0.0.0.0
ENV AKKAPAXOS_DEFAULT__LOG__FORMAT=json

USER akkapaxos
WORKDIR /var/lib/akkapaxos
VOLUME /var/lib/akkapaxos
# Clients, Akka remoting, direct links.
EXPOSE 2379 4053 5053

HEALTHCHECK --interval=30s --timeout=10s --start-period=30s CMD ["akkapaxos", "endpoint", "health"]
ENTRYPOINT ["akkapaxos"]
# Other nodes connect to this node's name. It listens on every address of its container, so that name may be late or stale.
CMD ["node", "--set", "akka.remote.dot-netty.tcp.bind-hostname=0.0.0.0"]
