#!/usr/bin/env bash
# Generates kubernetes.yaml and kubernetes-init.yaml from the Helm chart, in deploy or in the folder that is given.
set -euo pipefail
deploy=$(cd "$(dirname "${BASH_SOURCE[0]}")/../deploy" && pwd)
target=${1:-$deploy}
helm=${CASPAXOS_KUBERNETES:-$deploy/../obj/servers/kubernetes/bin}/helm
[ -x "$helm" ] || helm=$(command -v helm) || { echo "Helm is missing. Run scripts/kubernetes.sh." >&2; exit 1; }

# A default test compares this digest, so it notices outdated files without Helm.
digest=$(cd "$deploy/helm" && find . -type f ! -name '*.md' -print0 | LC_ALL=C sort -z | xargs -0 cat | tr -d '\r' |
    sha256sum | cut -c1-16)

generate() {
    local text
    text=$("$helm" template caspaxos "$deploy/helm/caspaxos" --kubeconfig /dev/null --kube-version 1.35.0 \
        --values "$deploy/helm/manifests.values.yaml" "${@:2}" | grep -v -e '^# Source: ' -e '^$' | sed 1d)
    printf '%s\n' "# scripts/manifests.sh has generated this from the Helm chart ($digest). README.md has the steps." \
        "$text" >"$target/$1"
}

generate kubernetes.yaml --show-only templates/services.yaml --show-only templates/nodes.yaml
generate kubernetes-init.yaml --show-only templates/init-job.yaml --set init.when=now
