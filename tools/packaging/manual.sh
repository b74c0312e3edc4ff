#!/usr/bin/env bash
# usage: manual.sh DIR
# Adds the manual to DIR, with the examples and the clients' reference, for the archive and the Debian package.
# It keeps a README.md that is already there. A link to a source file that DIR lacks becomes the file's path, so that no link is dead.
set -euo pipefail
umask 022
mkdir -p "${1:?usage: manual.sh DIR}"
out=$(realpath "$1")
cd "$(dirname "$(readlink -f "$0")")/../.."

[[ -e $out/README.md ]] || install -m 644 README.md "$out/"
find CHANGELOG.md docs client/examples client/include client/{python,javascript}/README.md client/javascript/index.d.ts \
  -type f ! -path '*/__pycache__/*' -exec cp --parents --no-preserve=mode -t "$out" {} +

cd "$out"
find . -name '*.md' | while read -r page; do
  # Paths have only these characters, so of all that matches here, sed takes only the dot for a pattern.
  { grep -oE '\]\([-A-Za-z0-9_./]+[)#]' "$page" || true; } | sed 's/^..//; s/.$//' | sort -u | while read -r target; do
    path=$(realpath -ms --relative-to=. "${page%/*}/$target")
    [[ ! -e $path ]] || continue
    link="\]\(${target//./\\.}(#[^)]*)?\)"
    # With -z the text of a link can span lines. A text in backticks already names the file.
    sed -i -z -E "s|\[(\`[^]\`]*\`)$link|\1|g; s|\[([^][]*)$link|\1 (\`$path\` in Eddy's source)|g" "$page"
  done
done
