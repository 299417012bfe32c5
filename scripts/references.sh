#!/usr/bin/env bash
# Writes the reference pages from the code: settings, command options, metrics, log events and the rules' tests.
#
#   scripts/references.sh [--no-build]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

tests=tests/integration/CasPaxos.Docs.Tests
tidy=tests/unit/CasPaxos.Tidy.Tests
case $* in
    '') scripts/build.sh $tests; scripts/build.sh $tidy ;;
    --no-build) ;;
    *) echo "Usage: scripts/references.sh [--no-build]" >&2 && exit 2 ;;
esac

CASPAXOS_WRITE_DOCS=1 dotnet $tests/bin/Release/net11.0/CasPaxos.Docs.Tests.dll -class '*.ReferencePageTests'
CASPAXOS_WRITE_DOCS=1 dotnet $tidy/bin/Release/net11.0/CasPaxos.Tidy.Tests.dll -method '*.The_tables_of_the_rules*'
