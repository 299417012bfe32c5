#!/usr/bin/env bash
# Measures what a byte of a busy stream costs, beside Orleans' ADO.NET streams. It runs `bench/orleans stream-bytes`
# with its arguments, on a disk and a network of its own, so that other programs do not count. It needs root, PostgreSQL
# and a Release build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

if [ -z "${BENCH_FOLDER:-}" ]; then
    BENCH_FOLDER=$(mktemp -d)
    export BENCH_FOLDER
    trap 'rm -rf "$BENCH_FOLDER"' EXIT
    # Its processes and mounts end with it.
    unshare --ipc --net --pid --kill-child --mount-proc bench/stream-bytes.sh "$@"
    exit
fi

export TMPDIR=$BENCH_FOLDER/files
ip link set lo up
chmod 755 "$BENCH_FOLDER"
mkdir "$TMPDIR"
truncate -s 16G "$BENCH_FOLDER/disk"
mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$BENCH_FOLDER/disk"
mount -o loop "$BENCH_FOLDER/disk" "$TMPDIR"
chmod 1777 "$TMPDIR"
dotnet bench/orleans/bin/Release/net11.0/CasPaxos.Bench.Orleans.dll stream-bytes "$@"
