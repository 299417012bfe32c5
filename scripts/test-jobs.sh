# shellcheck shell=bash disable=SC2154
# The part of test.sh that runs suites side by side and counts their results. It needs these variables: results (a
# folder that lasts), scratch (a folder of this run), limit (seconds for one suite), commit (empty unless the run is a
# whole one, of a clean checkout) and JOBS.

passed=0
failed=0
skipped=0
left_out=
running=()
reports=()

fail() {
    failed=$((failed + 1))
    echo "$1" >>"$scratch/failures"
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

# run NAME COMMAND...: keeps the output, the exit status and the time of the command, and prints the time.
run() {
    local name=$1 began=$SECONDS status note=
    rm -f "${results:?}/$name".{trx,status,seconds}
    times >"$scratch/$name.processor"
    # timeout makes a process group, and ends all of it: the silos and servers of the suite too.
    timeout --kill-after=20 "$limit" "${@:2}" >"$results/$name.log" 2>&1 </dev/null &
    echo $! >"$scratch/$name.id"
    wait $!
    status=$?
    rm "$scratch/$name.id"
    times >>"$scratch/$name.processor"
    echo "$status" >"$results/$name.status"
    echo $((SECONDS - began)) >"$results/$name.seconds"
    [[ $status == 0 || $name:$status == audit:3 ]] || note="  FAILED"
    printf '%5d s  %s (%d s of processor time)%s\n' $((SECONDS - began)) "$name" "$(processor_time "$name")" "$note" |
        tee -a "$scratch/times"
}

# Suites share the cores, so this says more about the cost of one than its elapsed time. The even lines of the file have
# the user and system time of all ended children, before and after the suite.
processor_time() {
    tr -c '0-9\n' ' ' <"$scratch/$1.processor" |
        awk 'NR % 2 == 0 { used = 60 * ($1 + $4) + $2 + $5 - used } END { print used }'
}

# Ends what still runs when the script is interrupted. Ctrl-C does not reach the process groups of the suites.
end_jobs() {
    local id
    for id in $(jobs -p) $(cat "$scratch"/*.id 2>/dev/null); do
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
    tail -n 30 "$results/$1.log" | sed 's/^/    /' >>"$scratch/failures"
}

count_suite() {
    local file=$results/$1.trx counters bad=0
    count() { grep -o " $1=\"[0-9]*\"" <<<"$counters" | grep -o '[0-9]*'; }
    if counters=$(grep -so '<Counters [^>]*' "$file"); then
        reports+=("$file")
        bad=$(($(count failed) + $(count error) + $(count timeout) + $(count aborted)))
        passed=$((passed + $(count passed)))
        failed=$((failed + bad))
        skipped=$((skipped + $(count total) - $(count executed)))
        scripts/failed-tests.sh "$file" >>"$scratch/failures"
        scripts/failed-tests.sh "$file" NotExecuted >>"$scratch/skipped"
    fi
    [[ $bad -gt 0 || ($(cat "$results/$1.status") == 0 && -n $counters) ]] || fail_whole "$1"
    [ "$(cat "$results/$1.status")" = 0 ] ||
        echo "$1 ran with CASPAXOS_CULTURE='$(culture_of "$1")'." >>"$scratch/failures"
}

culture_of() {
    echo "${CASPAXOS_CULTURE:-$(grep -sm 1 -e "^$1 " -e '^\* ' tests/cultures.txt | xargs | cut -d ' ' -f 2-)}"
}

count_program() {
    echo "== $1"
    cat "$results/$1.log"
    case $1:$(cat "$results/$1.status") in
        *:0) passed=$((passed + 1)) ;;
        audit:3) # No package source offers advisories.
            skipped=$((skipped + 1))
            { echo audit && sed 's/^/    /' "$results/audit.log"; } >>"$scratch/skipped"
            ;;
        *) fail_whole "$1" ;;
    esac
}

# Prints the seconds of each test that took at least two, the slowest first.
slowest_tests() {
    grep -sho '<UnitTestResult [^>]*' /dev/null "${reports[@]}" |
        sed -E 's/.* testName="([^"(]*)[^"]*".* duration="([0-9]+):([0-9]+):([0-9.]+)".*/\1 \2 \3 \4/' |
        awk '{ sum[$1] += $2 * 3600 + $3 * 60 + $4 } END { for (name in sum) printf "%5d s  %s\n", sum[name], name }' |
        sort -rn | awk '$1 >= 2'
}

# The failures come last, because readers of a long log look there first.
finish() {
    local part
    printf '%5d s  in all\n' "$SECONDS" >>"$scratch/times"
    slowest_tests >"$results/slowest.txt"
    head -n 20 "$results/slowest.txt" >"$scratch/slowest"
    {
        for part in slowest times skipped failures; do
            if [ -s "$scratch/$part" ]; then
                echo "== $part"
                cat "$scratch/$part"
            fi
        done
        [ -z "$left_out" ] || echo "$left_out"
        echo "$passed passed, $failed failed, $skipped skipped"
    } | tee "$results/summary.txt"
    [[ $failed -gt 0 || -z $commit ]] || echo "$commit" >"$results/passed"
    exit $((failed > 0))
}
