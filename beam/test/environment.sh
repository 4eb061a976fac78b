# Sourced by the scripts that start VMs: small VMs, on loopback, with an epmd of their own.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
scratch=$(mktemp -d)
started=() # processes to end at exit
trap 'kill "${started[@]}" 2>/dev/null || true; rm -rf "$scratch"' EXIT

export ERL_AFLAGS='+S 2 +SDcpu 2 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false'
ERL_AFLAGS+=' -kernel inet_dist_use_interface {127,0,0,1}'
export ERL_CRASH_DUMP=$scratch/erl_crash.dump
export LANG=C.UTF-8 LC_ALL=C.UTF-8

start_epmd() {
  local try
  # The port stays bound, so the kernel gives it to no other test. epmd can still listen on it.
  read -r ERL_EPMD_PORT < <(exec python3 -c 'import signal, socket
held = socket.socket()
held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
held.bind(("127.0.0.1", 0))
print(held.getsockname()[1], flush=True)
signal.pause()')
  started+=($!)
  export ERL_EPMD_PORT
  epmd -address 127.0.0.1 &
  started+=($!)
  for try in {1..100}; do
    ! epmd -names >/dev/null 2>&1 || return 0
    sleep 0.05
  done
  echo "epmd did not start on port $ERL_EPMD_PORT after $try tries" >&2
  return 1
}
