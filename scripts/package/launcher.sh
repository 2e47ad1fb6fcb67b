#!/bin/sh
# Runs PROGRAM on the Node beside it: from any working directory, through symbolic links, with nothing but PATH.
self=$0
case $self in */*) ;; *) self=./$self ;; esac
while [ -L "$self" ]; do
  link=$(readlink "$self")
  case $link in
    /*) self=$link ;;
    *) self=${self%/*}/$link ;;
  esac
done
lib=$(CDPATH= cd "${self%/*}/../lib" 2>/dev/null && pwd -P)
if [ ! -f "$lib/node" ] || [ ! -f "$lib/PROGRAM/dist/main.js" ]; then
  echo "${self##*/}: this file only starts the program in the archive's folder lib, which is not beside ${self%/*}." >&2
  echo "Unpack the whole archive, for example in /opt/kv, and link to it instead of copying: ln -sf /opt/kv/bin/${self##*/} $self" >&2
  exit 1
fi
# Node needs a library that Debian does not always have.
export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$lib/system"
if [ -r /proc/self/status ]; then
  # Go ignores Linux's real-time signals. Node cannot handle them, but keeps them ignored.
  trap '' 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63 64 2>/dev/null
  # Node would undo nohup, so the program is told of it. The lowest bit of the mask stands for SIGHUP.
  while read -r line; do
    case $line in SigIgn:*[13579bdf]) export KV_NOHUP=1 ;; esac
  done </proc/self/status
fi
# NODE_OPTIONS is meant for other programs, and may preload an agent. Only the heap's size is kept. A command that kvctl runs gets the rest back.
if [ -n "${NODE_OPTIONS:-}" ]; then
  export KV_OUTER_NODE_OPTIONS="$NODE_OPTIONS"
  NODE_OPTIONS=
  set -f
  for option in $KV_OUTER_NODE_OPTIONS; do
    case ${option#\"} in
      --max[-_]old[-_]space[-_]size*=* | --max[-_]semi[-_]space[-_]size=*) NODE_OPTIONS="$NODE_OPTIONS $option" ;;
    esac
  done
fi
# Without the option, SIGUSR1 would open Node's debugger to every local user.
exec "$lib/node" --disable-sigusr1 "$lib/PROGRAM/dist/main.js" "$@"
