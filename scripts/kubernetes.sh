#!/usr/bin/env bash
# Installs the control plane of Kubernetes, kubectl and Helm in obj/servers, for the tests of deploy. Debian has no
# control plane, so this needs micromamba. It does nothing if CASPAXOS_KUBERNETES names a folder with the programs.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1

servers=$PWD/obj/servers
[ -z "${CASPAXOS_KUBERNETES:-}" ] && [ ! -x "$servers/kubernetes/bin/helm" ] || exit 0
mkdir -p "$servers"
if ! micromamba create -y -q -p "$servers/kubernetes" -c conda-forge \
    'kubernetes-server>=1.33' kubernetes-client kubernetes-helm etcd >"$servers/kubernetes.log" 2>&1; then
    echo "Kubernetes could not be installed with micromamba. See $servers/kubernetes.log."
    exit 1
fi
