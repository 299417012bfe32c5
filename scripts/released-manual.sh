#!/usr/bin/env bash
# Saves the pages of a released commit in compatibility/manuals. The tests run their commands and programs on today's
# build, and so need no history.
#
#   scripts/released-manual.sh COMMIT
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

commit=$(git rev-parse --verify --short=7 "${1:?Usage: scripts/released-manual.sh COMMIT}^{commit}")
mkdir -p compatibility/manuals
git archive -9 -o "compatibility/manuals/$commit.tar.gz" "$commit" -- 'docs/*.md' README.md '*/README.md' ':!tests'
