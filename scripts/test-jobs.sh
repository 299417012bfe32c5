# shellcheck shell=bash disable=SC2154
# The part of test.sh that runs suites side by side and counts their results. It needs three variables: results (a
# folder), limit (seconds for one suite) and JOBS.

passed=0
failed=0
skipped=0
left_out=
running=()

fail() {
    failed=$((failed + 1))
    echo "$1" >>"$results/failures"
}

# Runs a command in the background, as soon as fewer than JOBS others are running.
start() {
    local id
    while [ ${#running[@]} -ge "$JOBS" ]; do
        sleep 0.2
        for id in "${!running[@]}"; do
            kill -0 "$id" 2>/dev/null || unset "running[$id]"
        done
    done
    "$@" &
    running[$!]=1
}

# run NAME COMMAND...: keeps the output and the exit status of the command, and prints its time.
run() {
    local name=$1 began=$SECONDS status note=
    # timeout makes a process group, and ends all of it: the silos and servers of the suite too.
    timeout --kill-after=20 "$limit" "${@:2}" >"$results/$name.log" 2>&1 </dev/null &
    echo $! >"$results/$name.id"
    wait $!
    status=$?
    rm "$results/$name.id"
    echo "$status" >"$results/$name.status"
    [[ $status == 0 || $name:$status == audit:3 ]] || note="  FAILED"
    printf '%5d s  %s%s\n' $((SECONDS - began)) "$name" "$note" | tee -a "$results/times"
}

# Ends what still runs when the script is interrupted. Ctrl-C does not reach the process groups of the suites.
end_jobs() {
    local id
    for id in $(jobs -p) $(cat "$results"/*.id 2>/dev/null); do
        kill "$id" 2>/dev/null
    done
}

# Counts a suite or program that ended badly without a failed test.
fail_whole() {
    local status
    status=$(cat "$results/$1.status")
    if [ "$status" = 124 ]; then
        fail "$1 was ended after its time limit of $limit seconds (TIME_LIMIT). Its last output:"
    else
        fail "$1 ended with status $status. Its last output:"
    fi
    tail -n 30 "$results/$1.log" | sed 's/^/    /' >>"$results/failures"
}

count_suite() {
    local file=$results/$1.trx counters bad=0
    count() { grep -o " $1=\"[0-9]*\"" <<<"$counters" | grep -o '[0-9]*'; }
    if counters=$(grep -so '<Counters [^>]*' "$file"); then
        bad=$(($(count failed) + $(count error) + $(count timeout) + $(count aborted)))
        passed=$((passed + $(count passed)))
        failed=$((failed + bad))
        skipped=$((skipped + $(count total) - $(count executed)))
        scripts/failed-tests.sh "$file" >>"$results/failures"
        scripts/failed-tests.sh "$file" NotExecuted >>"$results/skipped"
    fi
    [[ $bad -gt 0 || ($(cat "$results/$1.status") == 0 && -n $counters) ]] || fail_whole "$1"
}

count_program() {
    echo "== $1"
    cat "$results/$1.log"
    case $1:$(cat "$results/$1.status") in
        *:0) passed=$((passed + 1)) ;;
        audit:3) # No package source offers advisories.
            skipped=$((skipped + 1))
            { echo audit && sed 's/^/    /' "$results/audit.log"; } >>"$results/skipped"
            ;;
        *) fail_whole "$1" ;;
    esac
}

# Prints the tests that took longest, so that a slow test without its mark shows.
slowest_tests() {
    grep -sho '<UnitTestResult [^>]*' "$results"/*.trx |
        sed -E 's/.* testName="([^"(]*)[^"]*".* duration="([0-9]+):([0-9]+):([0-9.]+)".*/\1 \2 \3 \4/' |
        awk '{ sum[$1] += $2 * 3600 + $3 * 60 + $4 } END { for (name in sum) printf "%5d s  %s\n", sum[name], name }' |
        sort -rn | awk 'NR <= 20 && $1 >= 2'
}

# The failures come last, because readers of a long log look there first.
finish() {
    local part
    printf '%5d s  in all\n' "$SECONDS" >>"$results/times"
    slowest_tests >"$results/slowest"
    for part in slowest times skipped failures; do
        if [ -s "$results/$part" ]; then
            echo "== $part"
            cat "$results/$part"
        fi
    done
    [ -z "$left_out" ] || echo "$left_out"
    echo "$passed passed, $failed failed, $skipped skipped"
    exit $((failed > 0))
}
