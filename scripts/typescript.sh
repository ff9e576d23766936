#!/usr/bin/env bash
# Packs the TypeScript client, in build/dist. Its types are generated from the OpenAPI document of
# the shoald that was built, or of the one in SHOAL_BIN_DIR, so a client that no longer fits the API
# does not compile.
#
#   typescript.sh [FOLDER]    puts it there instead
set -euo pipefail
ROOT=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
DIST=$(realpath -m "${1:-$ROOT/build/dist}")
SHOALD=$(realpath "${SHOAL_BIN_DIR:-$ROOT/build/bin}/shoald")
VERSION=$(sed -nE 's/^project\(.* VERSION ([0-9.]+).*/\1/p' "$ROOT/CMakeLists.txt")
PACKAGES=$("$ROOT/deps/npm.sh" build "$ROOT/typescript")
export PATH="$PACKAGES/node/bin:$PACKAGES/node_modules/.bin:$PATH"
STAGE=$(mktemp -d)
trap 'rm -rf "$STAGE"' EXIT

cd "$ROOT/typescript"
cp -r src generate.ts package.json tsconfig.json README.md ../LICENSE "$STAGE"
cd "$STAGE"
ln -s "$PACKAGES/node_modules" .
node generate.ts "$SHOALD" >src/api.ts
tsc
mv out/src dist
node - "$VERSION" <<'END'
const fs = require("node:fs");
const { name, scripts, devDependencies, ...rest } = JSON.parse(fs.readFileSync("package.json"));
const published = { name, version: process.argv[2], ...rest };
fs.writeFileSync("package.json", JSON.stringify(published, null, 2));
END
mkdir -p "$DIST"
echo "$DIST/$(npm pack --silent --pack-destination "$DIST")"
