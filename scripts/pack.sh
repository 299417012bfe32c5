#!/usr/bin/env bash
# Packs the libraries and tools into artifacts/packages. This fails if a package lacks a member of the latest release.
#
#   scripts/pack.sh [PROJECT]                    packs only this project
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

project=${1:-Packages.slnf}
scripts/build.sh "$project" -p:CasPaxosStamp=true
rm -rf artifacts/packages
dotnet pack "$project" -c Release --no-build -o artifacts/packages
