#!/usr/bin/env bash
# Prints the failed tests of a result file (trx): name, duration, message and stack trace.
#
#   scripts/failed-tests.sh FILE.trx [OUTCOME]      with NotExecuted: the skipped tests, and their reasons
set -euo pipefail

sed 's/></>\n</g' "$1" | awk -v outcomes="${2:-Failed|Error|Timeout|Aborted}" '
    /<UnitTestResult / {
        failed = $0 ~ "outcome=\"(" outcomes ")\""
        if (failed) {
            name = $0
            sub(/.* testName="/, "", name)
            sub(/".*/, "", name)
            match($0, / duration="[^"]*"/)
            print name " (" substr($0, RSTART + 11, RLENGTH - 12) ")"
        }
    }
    failed && /<(Message|StackTrace)>/ { inside = 1; lines = 0 }
    failed && inside && ++lines <= 12 {
        line = $0
        sub(/^ +/, "", line)
        gsub(/<\/?(Message|StackTrace)>/, "", line)
        print "    " line
    }
    /<\/(Message|StackTrace)>/ { inside = 0 }
    /<\/Results>/ { failed = 0 }
' | sed -e 's/&lt;/</g' -e 's/&gt;/>/g' -e 's/&quot;/"/g' -e "s/&apos;/'/g" -e 's/&#xD;//g' -e 's/&amp;/\&/g'
