#!/usr/bin/env bash
# Compares the register service of this checkout with that of another commit: operations a second, and CPU time of an
# operation. Both versions are started, each with three silos, and take turns. Prints the medians, and the median of the
# ratios of all pairs. The first turns are not counted, since the runtime still compiles then.
#
#   bench/compare.sh COMMIT [PAIRS] [SECONDS] [STORE]
#
# The default is 10 pairs of turns, with 2 seconds of writes and 2 of reads. STORE is embedded (default) or postgres.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

commit=${1:?Name the commit to compare with, for example HEAD~10.}
pairs=${2:-10}
seconds=${3:-2}
store=${4:-embedded}
warmup=8
there=$(mktemp -d)
trap 'git worktree remove --force "$there/tree" 2>/dev/null; rm -rf "$there"' EXIT

git worktree add --quiet --detach "$there/tree" "$commit"
cp global.json "$there/tree" # The commit may be for an older .NET than the machine has.
program=bench/orleans/bin/Release/net11.0/CasPaxos.Bench.Orleans.dll
for tree in . "$there/tree"; do
    dotnet build "$tree/bench/orleans" -c Release -p:RunAnalyzers=false -p:TreatWarningsAsErrors=false \
        -p:RollForward=Major -v quiet --nologo >&2
done

start() { # Parameters: name, program. The program reads commands from one pipe, and writes its answers to another.
    mkfifo "$there/$1.in" "$there/$1.out"
    dotnet "$2" slices --store "$store" <"$there/$1.in" >"$there/$1.out" &
}
start now "$program"
start before "$there"/tree/bench/orleans/bin/Release/net*/CasPaxos.Bench.Orleans.dll
exec 4>"$there/now.in" 3<"$there/now.out" 6>"$there/before.in" 5<"$there/before.out"
read -r _ <&3
read -r _ <&5

turn() { # Prints the name, the writes a second, the CPU time of a write, the reads a second, the CPU time of a read.
    echo "$seconds" >&"$3"
    read -r figures <&"$2"
    echo "$1 $figures" | tee -a "$there/figures" >&2
}

for ((i = -warmup; i < pairs; i++)); do
    ((i)) || : >"$there/figures"
    if ((i % 2)); then
        turn now 3 4
        turn before 5 6
    else
        turn before 5 6
        turn now 3 4
    fi
done
exec 4>&- 6>&- # Both programs end when their input is closed.
wait

median() { sort -g | awk '{ a[NR] = $1 } END { print (a[int((NR + 1) / 2)] + a[int(NR / 2) + 1]) / 2 }'; }
column() { grep "^$1 " "$there/figures" | cut -d' ' -f"$2"; }
for row in "writes/s 2" "write,us-of-CPU 3" "reads/s 4" "read,us-of-CPU 5"; do
    read -r name field <<<"$row"
    ratio=$(paste <(column now "$field") <(column before "$field") | awk '{ print $1 / $2 }' | median)
    printf '%-18s %8.1f before, %8.1f now: %.3f\n' \
        "$name" "$(column before "$field" | median)" "$(column now "$field" | median)" "$ratio"
done
