#!/usr/bin/env bash
# Orders suites, and divides them into shards of about the same time, by tests/times.txt.
#
#   scripts/test-shard.sh MODE K N SUITE...     prints the suites of shard K of N, for ./test.sh --shard
#   scripts/test-shard.sh --order MODE SUITE... prints the suites in the order in which they should start
#   scripts/test-shard.sh --record              takes the times of the last runs in artifacts/tests into that file
#
# MODE is the kind of the run: default, all, slow, release or timing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export LC_ALL=C # Every machine must divide in the same way.
times=tests/times.txt

modes='(default|all|slow|release|timing)'
usage="^(--record$|(--order $modes|$modes( [1-9][0-9]*){2}) .)"
if [[ ! $* =~ $usage ]] || [[ $1 != --* && $2 -gt $3 ]]; then
    echo "'$*' is none of these calls. K must be from 1 to N." >&2
    sed -n '4,8s/^#//p' scripts/test-shard.sh >&2
    exit 2
fi

if [ "$1" = --record ]; then
    lines=$(
        for file in artifacts/tests/{default,all,release,timing}/*.seconds; do
            [ ! -f "$file" ] || echo "$(basename "${file%/*}") $(basename "$file" .seconds) $(cat "$file")"
        done | cat - "$times" | awk '!seen[$1, $2]++' | sort
    )
    echo "$lines" >"$times"
    exit
fi

# times_of MODE SUITE...: prints the seconds, the name, and whether the time is recorded (1) or guessed (0).
# A suite without a recorded time counts as a minute.
times_of() {
    printf '%s\n' "${@:2}" | awk -v mode="${1/slow/all}" '
        FILENAME == "-" { print ($1 in seconds ? seconds[$1] : 60), $1, ($1 in seconds); next }
        $1 == mode { seconds[$2] = $3 }' "$times" -
}

# The short suites run last, so that no core is idle at the end. One without a recorded time may be long.
if [ "$1" = --order ]; then
    times_of "${@:2}" | sort -k3,3n -k1,1nr -k2,2 | cut -d ' ' -f 2
    exit
fi

# The longest suite comes first, and each goes to the shard with the least time so far.
times_of "$1" "${@:4}" | sort -k1,1nr -k2,2 |
    awk -v own="$2" -v shards="$3" '{
        least = 1
        for (shard = 2; shard <= shards; shard++) if (load[shard] + 0 < load[least] + 0) least = shard
        load[least] += $1 + 1
        if (least == own) print $2
    }'
