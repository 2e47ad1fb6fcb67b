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
lib=$(cd "${self%/*}/../lib" && pwd -P) || exit 1
# Node needs a library that Debian does not always have.
export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$lib/system"
# Without the option, SIGUSR1 would open Node's debugger to every local user.
exec "$lib/node" --disable-sigusr1 "$lib/PROGRAM/dist/main.js" "$@"
