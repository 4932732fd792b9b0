# Part of scripts/test: builds the tests, and provides the programs that they need.

# need PROGRAM PACKAGE TESTS: marks Debian's PACKAGE for install_needed unless PROGRAM, a command or a path, exists.
need() {
  if [[ ! -e $1 ]] && ! command -v "$1" >/dev/null; then needed_by[$2]=$3; fi
}

# Installs the packages together, which is faster, or else each one that is available.
install_needed() {
  if [[ ${#needed_by[@]} -eq 0 || $EUID -ne 0 ]] || ! command -v apt-get >/dev/null; then return; fi
  local package install=(env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq)
  apt-get update -qq >/dev/null 2>&1
  if "${install[@]}" "${!needed_by[@]}" >/dev/null 2>&1; then return; fi
  for package in "${!needed_by[@]}"; do
    "${install[@]}" "$package" >/dev/null 2>&1 || cannot_install "$package" "${needed_by[$package]}"
  done
}

cannot_install() { echo "scripts/test: $1 could not be installed: $2 will be skipped"; }

# install_tools SUITE
install_tools() {
  local -A needed_by=()
  need ip iproute2 "the tests with partitions"
  need etcd etcd-server "the comparison with etcd"
  need etcdctl etcd-client "the tests with etcd's command line"
  need pg_ctlcluster postgresql "the tests on PostgreSQL"
  if [[ $1 != fast ]]; then need chromium chromium "the tests with a browser"; fi
  if [[ $1 != full ]]; then install_needed; return; fi
  need h2load nghttp2-client "the test of the benchmark against etcd"
  need /usr/sbin/debootstrap debootstrap "the test of the Dockerfile"
  need /usr/share/gocode/src/go.etcd.io/etcd/clientv3 golang-etcd-server-dev "the test with etcd's client for Go"
  need go golang-go "the test with etcd's client for Go"
  need /usr/lib/wine/wine64 wine64 "the test of the Windows build"
  need qemu-aarch64 qemu-user "the test of the arm64 build"
  need /usr/aarch64-linux-gnu/lib/libstdc++.so.6 libstdc++6-arm64-cross "the test of the arm64 build"
  install_needed
  scripts/unpack arm64
  scripts/unpack etcd
  scripts/unpack prometheus
  if command -v npm >/dev/null && [[ ! -d .build/npm/node_modules/etcd3 ]]; then
    npm install --prefix .build/npm --no-audit --no-fund etcd3@1.1.2 >/dev/null 2>&1 || cannot_install "npm's etcd3" "the test with it"
  fi
  if command -v micromamba >/dev/null && [[ ! -x .build/kubernetes/bin/kube-apiserver ]]; then
    micromamba create -y -q -p "$PWD/.build/kubernetes" -c conda-forge kubernetes-server=1.34.3 >/dev/null 2>&1 \
      || cannot_install "Kubernetes' API server" "the tests with it"
  fi
  if command -v micromamba >/dev/null && [[ ! -x .build/helm/bin/helm ]]; then
    micromamba create -y -q -p "$PWD/.build/helm" -c conda-forge kubernetes-helm=4.2.0 >/dev/null 2>&1 \
      || cannot_install Helm "the tests of the charts"
  fi
  if command -v micromamba >/dev/null && [[ ! -x .build/kubectl/bin/kubectl ]]; then
    micromamba create -y -q -p "$PWD/.build/kubectl" -c conda-forge kubernetes-client=1.34.3 >/dev/null 2>&1 \
      || cannot_install kubectl "the tests of the charts with controllers"
  fi
}

# Starts a PostgreSQL server in a temporary directory, unless AKKAPAXOS_POSTGRES names one.
start_postgres() {
  postgres=$(find /usr/lib/postgresql/*/bin -name pg_ctl -printf '%h\n' 2>/dev/null | sort -V | tail -n 1)
  if [[ -n ${AKKAPAXOS_POSTGRES:-} || $EUID -ne 0 || -z $postgres ]]; then return; fi
  database=$(mktemp -d)
  chown postgres "$database"
  trap 'su postgres -c "$postgres/pg_ctl -D $database/db -m immediate stop" >/dev/null 2>&1; rm -rf "$database"' EXIT
  local start="$postgres/pg_ctl -D $database/db -w -o '-p 5432 -k $database -c listen_addresses=' -l $database/log start"
  if await su postgres -c "$postgres/initdb -D $database/db -A trust --no-sync && $start" >/dev/null 2>&1; then
    export AKKAPAXOS_POSTGRES="Host=$database;Port=5432;Username=postgres;Database=postgres"
  else
    echo "scripts/test: PostgreSQL did not start: its tests will be skipped"
  fi
}

# Gives the test projects the program's precompiled libraries and the SDK's precompiled C# compiler, which each test process would otherwise
# compile again. They have the same sources or package versions as the files that they replace, or a later compiler, and the next build puts
# those back.
share_precompiled_libraries() {
  local project library output sdk
  sdk=$(dotnet msbuild src/AkkaPaxos/AkkaPaxos.csproj -getProperty:RoslynTargetsPath)
  for project in $(test_projects); do
    output=tests/$project/bin/Release/net11.0
    for library in "$AKKAPAXOS_PROGRAM"/{Akka,DotNetty,Google,Grpc,Microsoft.Data.Sqlite,Newtonsoft,Spectre,Sprache,SQLitePCL}*.dll \
      "$sdk"/bincore/Microsoft.CodeAnalysis{,.CSharp}.dll; do
      if [[ -f $output/${library##*/} ]]; then install -m 644 "$library" "$output"; fi
    done
  done
}

# prepare SUITE [PROJECT...]: SUITE is quick, fast, full or selected. With projects it builds only those, and their nodes then run a
# program that is not precompiled.
prepare() {
  local suite=$1 began=$SECONDS project
  shift
  if [[ $suite == full ]]; then export AKKAPAXOS_TESTS=all; fi
  if [[ $suite != quick ]]; then spawn install_tools "$suite"; fi
  for project in "$@"; do await scripts/build "tests/$project/$project.csproj" || build_failed; done
  if [[ $# -eq 0 ]]; then
    await scripts/build || build_failed
    await scripts/build --program >/dev/null || build_failed
    AKKAPAXOS_PROGRAM=$(scripts/build --program)
    export AKKAPAXOS_PROGRAM
    share_precompiled_libraries
  fi
  wait
  echo "built in $(( SECONDS - began )) s"
  if [[ $suite == quick ]]; then return; fi
  if [[ $# -eq 0 ]] || grep -rqs --include='*.cs' AKKAPAXOS_POSTGRES "${@/#/tests/}"; then start_postgres; fi
}

# scripts/build has printed the reason. An installation must not be cut short.
build_failed() {
  wait
  exit 1
}
