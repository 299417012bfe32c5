#!/usr/bin/env bash
# Runs portable-tests.cs, which needs no Bash. This script must work with the bash 3.2 of macOS.
#
#   scripts/portable-tests.sh [PROJECT...]       runs these test projects instead
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
exec dotnet run --file scripts/portable-tests.cs -- "$@"
