#!/usr/bin/env bash
# Measures what a quiet cluster costs, beside Orleans' ADO.NET providers. It runs `bench/orleans quiet` with its
# arguments, on a disk and a network of its own, so that other programs do not count. It needs root and a Release build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

if [ -z "${QUIET_FOLDER:-}" ]; then
    QUIET_FOLDER=$(mktemp -d)
    export QUIET_FOLDER
    trap 'rm -rf "$QUIET_FOLDER"' EXIT
    unshare --ipc --net --pid --kill-child --mount-proc bench/quiet.sh "$@" # Its processes and mounts end with it.
    exit
fi

export TMPDIR=$QUIET_FOLDER/files
ip link set lo up
chmod 755 "$QUIET_FOLDER"
mkdir "$TMPDIR"
truncate -s 8G "$QUIET_FOLDER/disk"
mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$QUIET_FOLDER/disk"
mount -o loop "$QUIET_FOLDER/disk" "$TMPDIR"
chmod 1777 "$TMPDIR"
dotnet bench/orleans/bin/Release/net11.0/CasPaxos.Bench.Orleans.dll quiet "$@"
