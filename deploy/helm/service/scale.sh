# Drains the pods that an upgrade removes, and undoes earlier drains of those that it adds.
#   scale.sh RELEASE DOMAIN CURRENT_REPLICAS NEW_REPLICAS TIMEOUT
set -eu
release=$1 domain=$2 current=$3 new=$4 timeout=$5

drain() {
  node=$release-$1.$domain:4053
  shift
  echo "akkapaxos drain $node $*"
  output=$(akkapaxos drain "$node" "$@" 2>&1) || case $output in
    # The pod has never joined, or the placement has forgotten it.
    *"is not the ID or host:port of a node"*) output="$node holds no groups" ;;
    *) echo "$output" >&2; exit 1 ;;
  esac
  echo "$output"
}

for pod in $(seq "$current" $((new - 1))); do drain "$pod" --undo; done
for pod in $(seq $((current - 1)) -1 "$new"); do drain "$pod" --timeout "$timeout"; done
