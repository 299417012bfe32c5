#!/usr/bin/env bash
# Runs the quick tests of the protocol, of a node's store, and of silos on nodes. They are meant for Windows, with Git
# Bash, and for macOS, where ./test.sh does not run. This script must work with the bash 3.2 of macOS.
#
#   scripts/portable-tests.sh [PROJECT...]       runs these test projects instead
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1

[ $# -gt 0 ] || set -- tests/unit/CasPaxos.Tests tests/unit/CasPaxos.Registers.Tests \
    tests/integration/CasPaxos.Sqlite.Tests tests/integration/CasPaxos.Orleans.Nodes.Tests

# With this variable, a test that needs PostgreSQL would fail where it is missing. Without it, the test is skipped.
unset CI

failed=
for project; do
    dotnet test "$project" -c Release --filter 'Category!=Slow' || failed="$failed $project"
done

[ -z "$failed" ] || { echo "Failed:$failed" >&2 && exit 1; }
