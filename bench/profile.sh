#!/usr/bin/env bash
# Shows where the CPU time of a write goes, layer by layer. 64 clients write through three silos with embedded stores,
# and perf samples the stacks of all four processes. Needs Linux, perf (Debian: linux-perf) and the right to use it.
#
#   bench/profile.sh [CHECKOUT]      profiles another checkout; the default is this one
#
# PERF_DATA names a file that keeps the samples, for perf report.
set -euo pipefail
cd "${1:-$(dirname "${BASH_SOURCE[0]}")/..}"
command -v perf >/dev/null || { echo "perf is missing. Debian's package is linux-perf." >&2; exit 1; }

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
samples=${PERF_DATA:-$folder/perf.data}
dotnet build bench/orleans -c Release -p:RunAnalyzers=false -v quiet --nologo >&2

# With these settings, the runtime tells perf the names of the methods that it compiles.
export DOTNET_PerfMapEnabled=3 DOTNET_EnableWriteXorExecute=0
coproc bench { exec dotnet bench/orleans/bin/Release/net11.0/CasPaxos.Bench.Orleans.dll slices; }
client=$bench_PID
read -r _ <&"${bench[0]}"
for seconds in 4 6; do # The first turn only warms up.
    echo "$seconds" >&"${bench[1]}"
    sleep 1
    perf record --quiet -g -F 999 -o "$samples" -p "$client,$(pgrep -d, -P "$client")" -- sleep "$((seconds - 1))"
    read -r rate cpu _ <&"${bench[0]}"
done
exec {bench[1]}>&-
wait

echo "$rate writes a second, $cpu us of CPU time each"
# A sample belongs to the innermost frame that has a layer. So library calls count for the layer that makes them.
perf script -i "$samples" -F ip,sym,dso | awk -v cpu="$cpu" '
    function layer(frame) {
        if (frame ~ /sys_(f(data)?sync|pwrite|pread|fcntl)/) return "kernel: files and disk"
        if (frame ~ /sys_(send|recv|epoll)|sock_(read|write)_iter/) return "kernel: network"
        if (frame ~ /e_sqlite3|\[CasPaxos\.Sqlite\]/) return "embedded store and SQLite"
        if (frame ~ /\[CasPaxos\] /) return "protocol"
        if (frame ~ /\[CasPaxos\.Registers\] /) return "hosts of proposers, queues"
        if (frame ~ /\[CasPaxos\.Orleans/) return "client, grains, wire types"
        if (frame ~ /\[CasPaxos\.Bench/) return "load generator"
        if (frame ~ /\[Orleans\.|\[System\.(Net\.Sockets|IO\.Pipelines)\]/) return "Orleans: messages, scheduling"
        if (frame ~ /sys_(futex|sched_yield)|ThreadPool|LowLevelLifoSemaphore/) return "threads: waking, spinning"
    }
    BEGIN { RS = ""; FS = "\n" }
    {
        found = ""
        for (i = 1; i <= NF && found == ""; i++) found = layer($i)
        count[found == "" ? "other" : found]++
        journal += $0 ~ /Sqlite\.Journal\.(StoreJournal|JournalTable|JournalBlock)/
        following += $0 ~ /Registers\.Copies\.|FollowingStore|GrpcJournal|JournalRequests/
    }
    END {
        for (name in count) printf "%6.1f us  %s\n", cpu * count[name] / NR, name | "sort -rn"
        close("sort -rn")
        printf "Of all this, the journals take %.1f %%, and following them %.1f %%.\n",
            100 * journal / NR, 100 * following / NR
    }'
