#!/usr/bin/env bash
# Takes the pictures in docs/images again, from a real cluster. Needs Chromium. Beside each picture it writes the labels
# of its page, and the same tests fail when the page no longer has them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

tests=tests/integration/CasPaxos.Console.Tests
case $* in
    '') scripts/build.sh $tests ;;
    --no-build) ;;
    *) echo "Usage: scripts/screenshots.sh [--no-build]" >&2 && exit 2 ;;
esac

# Each test gets a new cluster, so that no picture shows what another test has done.
for test in The_cluster_page_shows_the_load A_put_and_a_read_are_drawn; do
    CI=true CASPAXOS_SCREENSHOTS=$PWD/artifacts/screenshots \
        dotnet test $tests/bin/Release/net11.0/CasPaxos.Console.Tests.dll --filter "PageTests.$test"
done
cp artifacts/screenshots/{cluster,behind,operation}.{png,txt} docs/images
