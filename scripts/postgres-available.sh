#!/usr/bin/env bash
# Succeeds if the server programs of PostgreSQL are installed. If they are missing, the script tries to install them.
set -u

command -v initdb >/dev/null && command -v pg_ctl >/dev/null && exit 0
exec "$(dirname "${BASH_SOURCE[0]}")/install.sh" '/usr/lib/postgresql/*/bin/initdb=postgresql'
