#!/usr/bin/env bash
# Replaces the outdated pods of kubernetes.yaml, one at a time. It evicts them, so the disruption budget applies.
# Arguments are passed to kubectl, such as --namespace shop. It may be interrupted and run again.
set -euo pipefail
set_name=caspaxos
patience=${PATIENCE_SECONDS:-600}
options=("$@")

# Git Bash would turn the paths of the API into those of Windows, and a Windows program may end its lines with CRLF.
k() { MSYS2_ARG_CONV_EXCL='/api/;jsonpath=' kubectl ${options[@]+"${options[@]}"} "$@" | tr -d '\r'; }

# A ready pod may only go if every pod says that one more node may stop. Each one sees only its own connections.
may_stop() {
  local answer
  for each in $(cut -d, -f1 <<<"$pods"); do
    answer=$(k get --raw "$path/${PROBE_SCHEME:-http}:$each:8080/proxy/health/may-stop" 2>&1) ||
      { reason="$each does not confirm that one more node may stop${answer:+ ($answer)}"; return 1; }
  done
}

evict() {
  local uid; uid=$(grep "^$1," <<<"$pods" | cut -d, -f5)
  reason=$(k create --raw "$path/$1/eviction" -f - 2>&1 <<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\",
    \"metadata\": {\"name\": \"$1\"}, \"deleteOptions\": {\"preconditions\": {\"uid\": \"$uid\"}}}") ||
    { reason="$1 cannot be evicted ($reason)"; return 0; }
  echo "Replacing $1."
  reason="$1 is being replaced"
  deadline=$((SECONDS + patience))
}

deadline=$((SECONDS + patience))
while true; do
  fields='{.metadata.namespace} {.spec.replicas} {.metadata.generation} {.status.observedGeneration}'
  state=$(k get statefulset "$set_name" -o jsonpath="$fields {.status.updateRevision}")
  read -r namespace replicas generation observed revision <<<"$state"
  path=/api/v1/namespaces/$namespace/pods

  # Name, revision, readiness, time of deletion, id.
  fields='{.metadata.name},{.metadata.labels.controller-revision-hash},'
  fields=$fields'{.status.conditions[?(@.type=="Ready")].status},{.metadata.deletionTimestamp},{.metadata.uid}{"\n"}'
  pods=$(k get pods -l "app.kubernetes.io/name=$set_name" -o jsonpath="{range .items[*]}$fields{end}")
  ready=$(awk -F, '$3 == "True" && $4 == ""' <<<"$pods" | wc -l)
  outdated=$(awk -F, -v new="$revision" '$1 != "" && $2 != new && $4 == ""' <<<"$pods")
  broken=$(awk -F, '$3 != "True" { print $1; exit }' <<<"$outdated")

  if [ "$generation" != "$observed" ]; then
    reason="Kubernetes has not seen the change yet"
  elif [ -n "$broken" ]; then
    evict "$broken" # The budget allows this only while the others are ready.
  elif [ "$ready" -lt "$replicas" ]; then
    reason="$((ready)) of $replicas pods are ready"
  elif [ -z "$outdated" ]; then
    echo "All pods are up to date and ready."
    exit 0
  elif may_stop; then
    evict "$(tail -1 <<<"$outdated" | cut -d, -f1)"
  fi

  if [ "$SECONDS" -ge "$deadline" ]; then
    echo "No progress for $patience s: $reason. Look at 'caspaxos status', and run this again." >&2
    exit 1
  fi
  [ "$reason" = "${said:-}" ] || echo "Waiting: $reason."
  said=$reason
  sleep 1
done
