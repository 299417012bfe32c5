# shellcheck shell=bash disable=SC2154
# The part of test.sh that remembers with what a suite has passed. It needs two variables: results (a folder that lasts)
# and scratch (a folder of this run).
#
# A suite depends on its output folder, on the scripts and build files, on the installed programs, and on the files of
# the checkout that it has asked for. The class Checkout of the tests notes those in the folder CASPAXOS_INPUTS.

# Notes the checksums of all files before any suite runs, so that an edit during the run never counts as tested.
take_inventory() {
    local folders
    find . \( -name .git -o -name obj -o -name artifacts -o -name TestResults -o -path '*/Consumers/*/bin' \) -prune \
        -o -type f -printf '%i %P\n' >"$scratch/files"

    # Most files are hard links to the same libraries, and one of each is read.
    awk '!seen[$1]++' "$scratch/files" | cut -d ' ' -f 2- | xargs -r -d '\n' cksum >"$scratch/checksums"
    awk 'NR == FNR { sum = $1 "-" $2; sub(/^[^ ]* [^ ]* /, ""); of_path[$0] = sum; next }
        { inode = $1; sub(/^[^ ]* /, "") }
        $0 in of_path { of_inode[inode] = of_path[$0] }
        { print $0 "\t" of_inode[inode] }
    ' "$scratch/checksums" "$scratch/files" | LC_ALL=C sort >"$scratch/inventory"

    IFS=: read -r -a folders <<<"$PATH"
    {
        id -u
        dotnet --list-runtimes
        env | grep '^CASPAXOS_' | LC_ALL=C sort
        find -L "${folders[@]}" /usr/sbin /usr/lib/postgresql/*/bin obj/servers/*/{bin,node_modules/.bin} \
            -maxdepth 1 -type f -printf '%p %s %T@\n' 2>/dev/null | LC_ALL=C sort -u
        grep -E '^(scripts/|[^/]*$)' "$scratch/inventory" | grep -v $'\\.md\t'
    } >"$scratch/common"
}

# fingerprint NAME COMMAND...: prints one hash of all that the last run of this suite depended on.
fingerprint() {
    {
        echo "${*:2}"
        cat "$scratch/common"
        awk -F '\t' 'NR == FNR { inputs[$0]; next }
            { for (input in inputs) if (input == "." || index($1 "/", input "/") == 1) { print; next } }
        ' <(LC_ALL=C sort -u "$results/$1.inputs"/*) "$scratch/inventory"
    } | sha256sum
}

# has_passed NAME COMMAND...
has_passed() {
    [[ -s $results/$1.passed && -d $results/$1.inputs && $(cat "$results/$1.passed") == "$(fingerprint "$@")" ]]
}
