"""Three nodes and `ram bench` under a seccomp filter that hides the system calls of Linux 5.11 and
later."""

import ctypes
import errno
import json
import resource
import struct

import nodes

# The first of Linux 5.11. From 5.1 on, x86-64 and arm64 number new calls alike, and in order.
EPOLL_PWAIT2 = 441


def hide_new_system_calls():
    """In this process and all that it starts. False: the kernel has no seccomp filters."""
    load_word, jump_if_at_least, give = 0x20, 0x35, 0x06
    fail_with, allow = 0x0005_0000, 0x7FFF_0000
    steps = [(load_word, 0, 0, 0),  # the call's number
             (jump_if_at_least, 0, 1, EPOLL_PWAIT2),
             (give, 0, 0, fail_with | errno.ENOSYS),
             (give, 0, 0, allow)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    libc = ctypes.CDLL(None, use_errno=True)
    set_no_new_privs, set_seccomp, mode_filter = 38, 22, 2
    if libc.prctl(set_no_new_privs, 1, 0, 0, 0) or libc.prctl(set_seccomp, mode_filter, program):
        return False
    assert libc.syscall(EPOLL_PWAIT2, -1, None, 0, None, None, 0) == -1
    assert ctypes.get_errno() == errno.ENOSYS
    return True


def bench(node, *arguments):
    code, out, error = nodes.run("bench", "get", f"127.0.0.1:{node.client_port}", "--records", "10",
                                 "--json", *arguments)
    assert (code, error) == (0, ""), (code, error)
    found = json.loads(out)
    assert found["errors"] == 0, found
    return found


def cpu_seconds_of_ended_children():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def main():
    if not hide_new_system_calls():
        print("SKIPPED: old-kernel needs seccomp filters")
        return
    with nodes.Nodes() as all_nodes:
        node = all_nodes.cluster(3)[0]
        assert bench(node, "--requests", "5000")["answers"] == 5000

        # Latency counts from the time when a request is due. With a timer of whole milliseconds,
        # half of the requests would be sent more than 500 us late.
        def on_time():
            before = cpu_seconds_of_ended_children()
            found = bench(node, "--rate", "730", "--duration", "2s", "--threads", "1")
            cpu_seconds = cpu_seconds_of_ended_children() - before
            p50_us = found["latencies"]["read"]["p50_us"]
            print(f"730 requests/s for 2 s: p50 {p50_us} us, {cpu_seconds:.2f} s of CPU")
            assert cpu_seconds < 0.5, "the benchmark spins instead of sleeping"
            return p50_us < 300
        # A busy machine can only add latency, so one run that is on time settles it.
        nodes.wait_until(on_time, "the benchmark sends on time", patience=20)


if __name__ == "__main__":
    main()
