#!/usr/bin/env bash
# Builds the manual and the API reference as a site with search, in artifacts/site. A broken link fails the build.
#
#   scripts/site.sh [--no-build] [--serve]       --serve then shows the site at http://localhost:8000
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

build=true serve=false
for argument; do
    case $argument in
        --no-build) build=false ;;
        --serve) serve=true ;;
        *) echo "There is no option $argument. There are --no-build and --serve." >&2 && exit 2 ;;
    esac
done

# This project refers to every library, so its output has them all, with their dependencies.
libraries=tests/integration/CasPaxos.Docs.Tests
stage=$PWD/artifacts/site-source
pages=$stage/pages
declare -A staged

# Prints the page that stands for a file or folder of the checkout.
page_of() {
    if [ -d "$1" ]; then
        echo "${1%/}/README.md"
    elif [[ $1 =~ \.(md|png|svg)$ ]]; then
        echo "$1"
    else
        echo "$1.md"
    fi
}

# The site has no repository to link to. So a source file that a page links to becomes a page too, outside the search.
stage_source() {
    printf -- '---\n_noindex: true\n---\n# %s\n\n' "$1"
    if [ -d "$1" ]; then
        printf '~~~text\n%s\n~~~\n' "$(find "$1" \( -name bin -o -name obj \) -prune -o -type f -printf '%P\n' | sort)"
    else
        printf '~~~~~~%s\n%s\n~~~~~~\n' "${1##*.}" "$(<"$1")"
    fi
}

# Copies a file, and all that it links to. A link to nothing stays as it is, and DocFX reports it.
stage_file() {
    local page text link target
    page=$(page_of "$1")
    [ -z "${staged[$page]:-}" ] || return 0
    staged[$page]=true
    mkdir -p "$pages/$(dirname "$page")"
    if [ ! -f "$page" ]; then
        stage_source "$1" >"$pages/$page"
    elif [[ $page != *.md ]]; then
        cp "$page" "$pages/$page"
    else
        text=$(<"$page")
        while read -r link; do
            target=$(realpath -ms --relative-to=. "$(dirname "$page")/$link")
            if [[ -e $target && $target != ../* ]]; then
                stage_file "$target"
                text=${text//"]($link)"/"]($link$(page_of "$target" | cut -c "$((${#target} + 1))-"))"}
            fi
        done < <(grep -oP '\]\(\K[^)#:]+(?=[)#])' "$page" | sort -u)
        echo "$text" >"$pages/$page"
    fi
}

# The navigation follows the manual's index: its parts, and the pages that each part links to.
write_navigation() {
    local line
    echo "- { name: Overview, href: README.md }"
    while read -r line; do
        if [[ $line == '## '* ]]; then
            printf -- '- name: %s\n  expanded: true\n  items:\n' "${line#'## '}"
        else
            printf '  - { name: "%s", href: %s }\n' "$(sed -n '1s/^# //p' "docs/$line")" "$line"
        fi
    done < <(sed -n '/^## /,$p' docs/README.md | grep -oP '^## .*|\]\(\K[^)#:]+\.md(?=\))')
}

! $build || scripts/build.sh $libraries
rm -rf "$stage" artifacts/site
mkdir -p "$pages"
ln -s "$PWD/$libraries/bin/Release/net11.0" "$stage/assemblies"
cp -r site/docfx.json site/template "$stage"

for page in README.md docs/*.md docs/*/*.md; do
    stage_file "$page"
done
cp "$pages/README.md" "$pages/index.md"
sed 's/<svg /<svg width="44" height="32" /' src/CasPaxos.Orleans.Console/Assets/icon.svg >"$pages/icon.svg"
write_navigation >"$pages/docs/toc.yml"
printf -- '- { name: Manual, href: docs/, homepage: docs/README.md }\n- { name: API, href: api/ }\n' >"$pages/toc.yml"

cd site
dotnet tool restore
dotnet docfx metadata "$stage/docfx.json" # The compiler has already checked the links in comments.
dotnet docfx build "$stage/docfx.json" --warningsAsErrors
! $serve || dotnet docfx serve ../artifacts/site --port 8000
