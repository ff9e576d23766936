#!/usr/bin/env bash
# The command line over the engine in its own process: what it prints, and how it ends.
set -euo pipefail

bin=${SHOAL_BIN_DIR:?where the programs are}
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

fail() {
    echo "$*" >&2
    exit 1
}

shoal() {
    "$bin/shoal" --url "file://$dir/data" "$@"
}

# expect CODE PATTERN WORDS...: the exit code, and a pattern somewhere in what is printed
expect() {
    local code=$1 pattern=$2 out rc=0
    shift 2
    out=$(shoal "$@" 2>&1) || rc=$?
    [[ $rc -eq $code ]] || fail "shoal $*: ended with $rc, not $code: $out"
    grep -qE -- "$pattern" <<<"$out" || fail "shoal $*: no \"$pattern\" in: $out"
}

expect 0 '^Usage: shoal' --help
expect 0 '^libshoal [0-9]' --version
expect 2 '^Usage: shoal'
expect 0 '^Usage: shoal' -h
expect 0 '^Usage: shoal' help
expect 0 '^  key list ' help
expect 0 '^  key create TENANT ' help key
expect 0 '^  --expires TIME ' key create ada --help
expect 2 'did you mean "tenant"' help tenants
[[ $(shoal help key create) != *revoke* ]] || fail "the help of a command has others"
expect 0 '^  cluster split NAME/SHARD \[PARTS\]$' help # two blanks, or a line, before its text
expect 0 '^  cluster move NAME/SHARD FROM TO$' cluster --help
expect 2 '^shoal: unknown command "dance"; see --help' dance
expect 2 '^shoal: unknown command "serach"; did you mean "search"[?]' serach notes text
expect 2 'name is empty' collection create ''
expect 2 'name is empty' search '' text
expect 2 'usage: shoal collection' collection create
expect 2 'usage: shoal search' search vectors
expect 2 '--no-such-flag|no-such-flag' --no-such-flag status

expect 0 '^created vectors$' --dim 3 --distance Euclid --shards 2 collection create vectors
expect 1 'already exists' --dim 3 collection create vectors
expect 1 '.' --dim 3 --distance Furlong collection create others
expect 0 '^created small$' --dim 3 --distance cosine collection create small
expect 0 'Cosine' --json collection info small
expect 0 . collection delete small
expect 0 '^vectors$' collection list
expect 0 '^\{"collections":\[\{"name":"vectors"\}\]\}$' --json collection list
expect 0 '^vectors: (green|yellow|grey), 0 points' collection info vectors
expect 0 '"points_count":0' --json collection info vectors
expect 1 "doesn't exist" collection info nothing
expect 0 '^updated vectors$' collection update vectors '{"hnsw_config": {"m": 24}}'
expect 0 '"m":24' --json collection info vectors
expect 1 'unknown key "hnsw"' collection update vectors '{"hnsw": {"m": 24}}'
expect 1 "doesn't exist" collection update nothing '{}'
expect 2 'usage: shoal collection' collection update vectors
expect 0 '^vectors: nothing is left to optimize$' collection optimize vectors
expect 0 '^vectors: all that is stored is sound$' collection verify vectors
expect 1 "doesn't exist" collection verify nothing

expect 0 '^Nothing found' --vector '[1,2,3]' search vectors
expect 0 '^Nothing found' --vector 1,2,3 search vectors
expect 0 '^Nothing found' --consistency majority --vector 1,2,3 search vectors
expect 1 'one, majority or leader' --consistency most --vector 1,2,3 search vectors
expect 0 '"points":\[\]' --json --vector '[1,2,3]' search vectors
expect 1 'expected dim: 3, got 2' --vector '[1,2]' search vectors
expect 2 'vector: ' --vector '[1,2' search vectors
expect 2 'not a JSON array' --vector '7' search vectors

expect 0 '^shoald [0-9.]+, .*: ready$' status
expect 0 '^node +node-[0-9a-f]+ +2 shards' status
expect 0 '^collection +vectors +0 points +green +2 of 2 shards' status
expect 0 '^no generator' status
expect 0 '"ready":true' --json status

expect 0 '^created org$' tenant create org
expect 0 '^created ada$' --parent org --limits 'search=requests:5/s' tenant create ada
expect 1 'already' tenant create ada
expect 1 'without control characters' tenant create $'a\tb'
expect 1 'no tenant "ogr"' tenant create eve --parent ogr
expect 1 'which has no parent' tenant create eve --parent ada
expect 2 'at least one' tenant update ada
expect 1 'expected a unit' --limits 'search=fish:5/s' tenant update ada
expect 0 '^ada +org +0 +1 +search=requests:5/s' tenant list
expect 0 '^updated ada$' tenant update ada --weight 5
expect 2 'weight' tenant update ada --weight 0
expect 2 'usage: shoal key' key create
expect 1 'no tenant "eve"' key create eve
expect 1 'wants all_points' key create ada --manage
expect 1 'collections is empty' key create ada --collections ''
key=$(shoal key create ada --read --collections 'n*, docs' --expires 90d 2>/dev/null)
[[ $key =~ ^shoal_ada_([0-9a-f]{8})_[0-9a-f]{64}$ ]] || fail "no key: $key"
id=ada/${BASH_REMATCH[1]}
expect 0 "^$id +read +own +20[0-9TZ:-]+ +n[*],docs +-$" key list
expect 0 '^ada +org +1 +5 +search=requests:5/s' tenant list
expect 0 "^$id +read" key list ada
expect 0 '^key +access' key list org
expect 1 'no tenant "eve"' key list eve
expect 0 "^shoal_ada_${id#*/}_" --grace 1h key rotate "$id"
expect 0 '^The former key goes on until 20' key rotate "$id"
expect 0 "^revoked $id$" key revoke "$id"
expect 1 'no such key' key revoke "$id"
expect 1 'TENANT/KEY' key revoke "${id#*/}"
expect 1 'rate limits, which a server keeps' limits
expect 2 'usage: shoal limits' limits ada org
expect 1 'without control characters' limits $'a\tb'
expect 1 'parent of other' tenant delete org
expect 0 '^deleted ada' tenant delete ada

# Without the program that runs the models there are no documents, and the reason names it.
export SHOAL_SHOALD=/nowhere/shoald
expect 1 'shoald' collection create documents
expect 1 'SHOAL_SHOALD is /nowhere' ask vectors 'Why?'
expect 1 'Cosine or Dot' search vectors 'why'
expect 0 '^created passages$' --dim 3 collection create passages
expect 1 'SHOAL_SHOALD is /nowhere' search passages 'why'

echo '{"id": 7, "vector": [1, 2, 0.1], "payload": {"a": "b"}}' >"$dir/points.jsonl"
expect 0 '1 point added' import vectors "$dir/points.jsonl"
expect 0 '^\{"id":7,"vector":\[1\.0,2\.0,0\.1\],"payload":\{"a":"b"\},"shoal_export".*"Euclid"' \
    export vectors
expect 0 '^splits +vectors shard 0 +into 2' cluster split vectors/0 # and waits for it
expect 0 '^collection +vectors +1 points +green +3 of 3 shards' status
expect 2 'usage: shoal export' export
expect 2 'format is not known' export vectors "$dir/points.txt"

expect 0 '^deleted vectors$' collection delete vectors
expect 1 "doesn't exist" collection delete vectors
expect 1 'cannot find' ingest documents "$dir/nothing"

# Links that lead round in circles, or nowhere, hold up nobody.
mkdir "$dir/loop"
echo text >"$dir/loop/a.txt"
ln -s . "$dir/loop/one"
ln -s . "$dir/loop/two"
ln -s nowhere "$dir/loop/three.txt"
expect 1 'SHOAL_SHOALD is /nowhere' ingest documents "$dir/loop"
echo "cli: ok"
