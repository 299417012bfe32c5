#!/usr/bin/env bash
# Runs ./test.sh against the newest stable Orleans that the package sources offer.
#
#   scripts/newest-orleans.sh [ARGUMENT...]      the arguments go to ./test.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

newest=$(dotnet package search Microsoft.Orleans.Server --exact-match --format json \
    | sed -nE 's/.*"version": *"([0-9.]+)".*/\1/p' | sort -V | tail -n 1)
if [ -z "$newest" ]; then
    echo "No package source offers Microsoft.Orleans.Server. Check them with: dotnet nuget list source" >&2
    exit 1
fi

echo "The newest Orleans is $newest."
OrleansVersion=$newest ./test.sh "$@"
