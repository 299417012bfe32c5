#!/usr/bin/env bash
# Takes the pictures in docs/images again, from a real cluster. Needs Chromium. All pages, also dark and narrow, are
# left in artifacts/screenshots.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

CI=true CASPAXOS_SCREENSHOTS=$PWD/artifacts/screenshots dotnet test tests/integration/CasPaxos.Console.Tests -c Release
cp artifacts/screenshots/{cluster,behind,operation}.png docs/images
