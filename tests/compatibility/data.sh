#!/usr/bin/env bash
# Checks that a built checkout opens the data that released versions wrote.
#   data.sh make PROJECT FOLDER      writes each fixture to FOLDER/NAME.tgz, and its expected responses to FOLDER/NAME.txt
#   data.sh check PROJECT [FOLDER…]  opens each fixture, compares the responses, writes a key, and opens it again
set -uo pipefail
verb=${1:-} project=$(cd "${2:?PROJECT}" && pwd) && shift 2 || exit 2
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(mktemp -d); pid=
trap '[ -n "$pid" ] && kill -9 "$pid" 2>/dev/null; rm -rf "$work"' EXIT
port=24790 # The fixtures have this port and others up to 24819 in their members' URLs.
export KV_WARM_UP=off # The warm-up does not touch the data directory, and would take most of the CPU time.
user=()
ctl() { # A member exits when it finds damage. Some commands would then wait for ever, because they ignore --command-timeout as in etcdctl.
  kill -0 "$pid" 2>/dev/null || { echo "the member has exited" >&2; return 1; }
  timeout --foreground 120 "$project/bin/kvctl" --endpoints "127.0.0.1:$port" --dial-timeout=20s --command-timeout=20s ${user[@]+"${user[@]}"} "$@"
}

start() { # $1 data directory, then other flags
  : >"$work/log"
  [[ ${2:-} = --follow=* ]] || set -- "$@" --initial-cluster "one=http://127.0.0.1:$((port + 1))" --initial-cluster-state new
  "$project/bin/etcd" --name one --data-dir "$@" \
    --listen-client-urls "http://127.0.0.1:$port" --advertise-client-urls "http://127.0.0.1:$port" \
    --listen-peer-urls "http://127.0.0.1:$((port + 1))" --initial-advertise-peer-urls "http://127.0.0.1:$((port + 1))" >/dev/null 2>"$work/log" &
  pid=$!
  for _ in $(seq 600); do
    grep -q 'ready to serve client requests' "$work/log" && return 0
    kill -0 "$pid" 2>/dev/null || break
    sleep 0.1
  done
  echo "did not start: $(grep -vE '"level":"(info|warn)"' "$work/log" | tail -n 2 | cut -c1-600)"; return 1
}
stop() { kill "-${1:-TERM}" "$pid" 2>/dev/null; wait "$pid" 2>/dev/null; pid=; }

answers() { # prints what must not change: the hashes of the history, the keys with their versions, the leases and the members
  local rev compacted
  rev=$(ctl get none -w json | grep -oE '"revision":[0-9]+' | head -n 1 | grep -oE '[0-9]+')
  compacted=${1:-1} # the hash of the compacted revision itself changes with a restart, in etcd too
  for r in $(seq "$compacted" 37 "$rev") "$rev"; do echo "hash $r $(ctl endpoint hashkv --rev "$r" | sed 's/^[^,]*, //')"; done
  echo "keys $(ctl get '' --prefix -w json | sed -E 's/"raft_term":[0-9]+/"raft_term":0/' | sha256sum | cut -c1-32)"
  ctl lease list | tail -n +2 | sort | while read -r id; do echo "lease $id $(ctl lease timetolive "$id" --keys | sed -E 's/remaining\([0-9]+s\)/remaining/')"; done
  ctl member list -w json | grep -oE '"members":.*'
  [ "$way" != quotas ] || ctl quota list
  [ ${#user[@]} -gt 0 ] || return 0
  ctl user get app --detail; ctl auth status
  (user=(--user app:secret); ctl get /app/1; ctl get /large 2>&1 | grep -o 'permission denied' | head -n 1)
}

fill() {
  for i in $(seq 1 60); do ctl put "/app/$((i % 20))" "value $i" >/dev/null; done
  for part in 1 2 3; do { echo; for i in $(seq 1 100); do printf 'put "/many/%d/%03d" "%s"\n' "$part" "$i" "$(printf 'x%.0s' $(seq $((i * 3))))"; done; echo; echo; } | ctl txn >/dev/null; done
  printf '\x00\x01\xff binary \xc3\xa4' | ctl put "$(printf '/bytes/\xc3\xa4')" >/dev/null
  head -c 900000 /dev/zero | tr '\0' 'z' | ctl put /large >/dev/null
  ctl del /many/2/ --prefix >/dev/null
  lease=$(ctl lease grant 90000000 | grep -oE 'lease [0-9a-f]+' | cut -d' ' -f2)
  ctl put --lease="$lease" /leased/a 1 >/dev/null; ctl put --lease="$lease" /leased/b 2 >/dev/null
  ctl lease grant 80000000 >/dev/null
  ctl compaction 30 --physical >/dev/null
  for i in $(seq 1 30); do ctl put "/after/$i" "$i" >/dev/null; done
}

add_users() {
  { ctl user add root:secret; ctl user grant-role root root; ctl role add app; ctl role grant-permission app readwrite --prefix /app/
    ctl user add app:secret; ctl user grant-role app app; ctl auth enable; } >/dev/null 2>&1
  user=(--user root:secret)
}

restore() { # $1 backup folder or snapshot file, $2 new data directory
  local key=; [ ! -f "$1.key" ] || key=--identity=$1.key
  "$project/bin/kvutl" snapshot restore "$1" --bump-revision=0 ${key:+"$key"} --data-dir "$2" --name one --initial-cluster "one=http://127.0.0.1:$((port + 1))" \
    --initial-advertise-peer-urls "http://127.0.0.1:$((port + 1))" >"$work/restore" 2>&1 || { echo "not restored: $(tail -n 2 "$work/restore" | cut -c1-600)"; return 1; }
}

on_follower() { # starts a follower of the usual member, runs the command in the arguments against it, and kills it
  local source=$pid port=$((port + 2)) status=0
  start "$work/follower" --follow="http://127.0.0.1:$((port - 2))" && "$@" || status=1
  stop KILL; pid=$source; return $status
}
copied() { ctl get '' --prefix --consistency=s -w json | grep -oE '"kvs":.*' | sha256sum | cut -c1-32; ctl get /app/ --prefix --consistency=s --rev 45; }
catch_up() { (port=$((port - 2)); ctl put /followed 1 >/dev/null); ctl get /followed | grep -q . && copied; }

on_practice() { # $1 a function that runs while the practice cluster serves, then flags of `cluster run`
  local status=0
  cluster run --background "${@:2}" && "$1" || { status=1; tail -n 2 "$work/log"; }
  cluster stop; return $status
}
cluster() { "$project/bin/kvutl" cluster "$1" "$work/practice" "${@:2}" >"$work/log" 2>&1; }
as_app() { "$project/bin/kvctl" --cluster-dir="$work/practice/users/app" --dial-timeout=20s --command-timeout=20s "$@"; }
read_and_renew() { as_app get /app/ --prefix && cluster renew --days 3000; }
issue_and_write() { cluster issue app --prefix /app/ && as_app put /app/1 one >/dev/null && read_and_renew; }

recipes() { "$project/.toolchain/node_modules/node/bin/node" "$here/recipes.mjs" "$1" "$project" "127.0.0.1:$port" 2>&1; }
drain_recipes() { start "$work/recipes" || return 1; recipes drain; local status=$?; stop; return $status; }

ways='practice recipes stopped killed users rocksdb leveldb compressed quotas follower backup compressed-backup encrypted-backup snapshot'
case $verb in
  make)
    folder=$(mkdir -p "$1" && cd "$1" && pwd)
    for way in $ways; do
      user=()
      if [ "$way" = practice ]; then
        on_practice issue_and_write --port "$port" >"$folder/$way.txt" || exit 1
        tar -C "$work" --owner=0 --group=0 --exclude='*.log' -czf "$folder/$way.tgz" "$way"
        continue
      fi
      if [ "$way" = recipes ]; then
        start "$work/$way" && recipes fill || exit 1
        stop KILL
        tar -C "$work" --owner=0 --group=0 -czf "$folder/$way.tgz" "$way"
        drain_recipes >"$folder/$way.txt" || exit 1
        continue
      fi
      case $way in
        users) start "$work/$way" --revision-times=100ms ;;
        rocksdb | leveldb) start "$work/$way" --storage-engine="$way" ;;
        backup) start "$work/source-$way" --backup-dir="$work/$way" --backup-interval=1s ;;
        compressed) start "$work/$way" --compression --idempotency-keys=5m --autopilot ;;
        compressed-backup) start "$work/source-$way" --compression --idempotency-keys=5m --backup-dir="$work/$way" --backup-interval=1s ;;
        encrypted-backup) age-keygen -o "$work/$way.key" 2>/dev/null &&
          start "$work/source-$way" --backup-dir="$work/$way" --backup-interval=1s --backup-recipient="$(age-keygen -y "$work/$way.key")" ;;
        snapshot | follower) start "$work/source-$way" ;;
        *) start "$work/$way" ;;
      esac || exit 1
      case $way in compressed*) until ctl feature list 2>/dev/null | grep -q 'compression.*enabled'; do sleep 0.5; done ;; esac
      fill
      case $way in stopped) ctl defrag >/dev/null 2>&1 ;; users) add_users ;; quotas) ctl quota set /app/ --keys 50 >/dev/null ;; esac
      ctl put /last word >/dev/null
      answers 40 >"$folder/$way.txt"
      case $way in
        stopped) stop ;;
        *backup) sleep 5; stop ;;
        follower) on_follower catch_up >"$folder/$way.txt" || exit 1; stop ;;
        snapshot) ctl snapshot save "$work/$way" >/dev/null 2>&1; stop ;;
        *) stop KILL ;;
      esac
      files=("$way"); [ ! -f "$work/$way.key" ] || files+=("$way.key")
      tar -C "$work" --owner=0 --group=0 -czf "$folder/$way.tgz" "${files[@]}"
    done
    ls -l "$folder" ;;
  check)
    [ $# -gt 0 ] || set -- "$here"/*/
    tried=0 failed=0
    for folder; do
      for way in $ways; do
        [ -f "$folder/$way.tgz" ] || continue
        label="$(basename "$folder")/$way" tried=$((tried + 1)) data=$work/$way; rm -rf "${work:?}/$way" "$work/restored"
        tar -C "$work" -xzf "$folder/$way.tgz"
        user=(); [ "$way" != users ] || user=(--user root:secret)
        if [[ $way = @(follower|practice|recipes) ]]; then
          case $way in follower) on_follower copied ;; practice) on_practice read_and_renew ;; recipes) drain_recipes ;; esac >"$work/copied"
          cmp -s "$folder/$way.txt" "$work/copied" || { failed=$((failed + 1)); echo "$label: answers differently: $(head -n 2 "$work/copied")"; }
          continue
        fi
        case $way in *backup | snapshot) data=$work/restored; restore "$work/$way" "$data" || { failed=$((failed + 1)); echo "  ^ $label"; continue; } ;; esac
        start "$data" || { failed=$((failed + 1)); echo "  ^ $label"; continue; }
        if ! difference=$(diff "$folder/$way.txt" <(answers 40)); then failed=$((failed + 1)); echo "$label: answers differently: $(echo "$difference" | head -n 5 | cut -c1-300)"; fi
        ctl put /new 1 >/dev/null; stop
        start "$data" || { failed=$((failed + 1)); echo "  ^ $label, second start"; continue; }
        [ "$(ctl get /new --print-value-only)" = 1 ] || { failed=$((failed + 1)); echo "$label: a write was lost between two starts"; }
        stop
      done
    done
    echo "data: $tried released directories, $failed problems"; [ "$tried" -gt 0 ] && [ "$failed" = 0 ] ;;
  *) echo 'data.sh make PROJECT FOLDER | check PROJECT [FOLDER…]' >&2; exit 2 ;;
esac
