"""Runs the scenarios, several at once, and prints the longest write pause of each step.
tests/kubernetes/run starts it in namespaces of its own."""

import argparse
import concurrent.futures
import os
import pathlib
import shutil
import subprocess
import sys
import traceback

import copies  # noqa: F401
import fleet
import platforms  # noqa: F401
import procedures
import sequences
from admin import ROOT, Admin
from control_plane import ControlPlane, sh
from machines import Site

SEEDS = range(1, 9)
# The VM takes 8 s to boot, like a large application.
ENTRYPOINT = """#!/bin/sh
sleep 8
exec erl +S 1 +sbwt none +sbwtdcpu none +sbwtdio none -noinput -name "$RELEASE_NODE" \\
  -setcookie "$RELEASE_COOKIE" -pa /app /app/ram/ebin -ram expect 2 -s app
"""


def make_images(folder, options, names):
    """The folder of each image that these scenarios need, by its name."""
    def image(name):
        (folder / "images" / name / "bin").mkdir(parents=True)
        return folder / "images" / name
    images = {"ram:local": image("new")}
    shutil.copy(options.build / "ram", images["ram:local"] / "bin")
    if "embedded" in names:
        app = images["my_app"] = image("app")
        shutil.copytree(options.application, app / "ram")
        subprocess.run(["erlc", "-o", app, ROOT / "tests/kubernetes/app.erl"], check=True)
        (app / "bin/entrypoint").write_text(ENTRYPOINT, "ascii")
    if "fleet" in names:
        images |= fleet.make_images(image, options)
    sh(f"cd '{folder}/images'; chmod -R a+rX .; chmod a+x */bin/*")
    return images


def run(plane, folder, images, name, scenario):
    """Whether it has passed."""
    function, arguments, machines, dns_seconds = scenario
    site = Site(plane, name, folder / name, images, machines, dns_seconds)
    admin, failure = Admin(site), ""
    try:
        function(admin, *arguments)
    except Exception as error:
        site.note(traceback.format_exc())
        failure = f"{type(error).__name__}: {error}"
        for each in (admin, *admin.neighbors):
            for pod in each.site.running():
                each.site.note(f"{pod.name}:\n{pod.container.execute('ram', 'status').stdout}")
    admins = [admin, *admin.neighbors]
    writers = [each.writer for each in admins if each.writer]
    for writer in writers:
        writer.stop()
    for each in admins:
        each.site.close()
    written = sum(len(writer.written) for writer in writers)
    lines = [f"== {name}: " + (f"FAILED; see {site.folder}/events\n{failure}" if failure else
                               f"{written} acknowledged writes checked")]
    lines += [f"  pause {pause:5.1f} s in {seconds:3.0f} s: {step}"
              for each in admins for step, seconds, pause in each.results]
    lines += [f"  found: {finding}" for finding in admin.findings]
    print("\n".join(lines), flush=True)
    return not failure


def main():
    parser = argparse.ArgumentParser(prog="tests/kubernetes/run", description=__doc__)
    parser.add_argument("build", type=pathlib.Path, help="the build directory")
    parser.add_argument("names", nargs="*", metavar="scenario",
                        help=f"seed-N, or one of: {', '.join(procedures.SCENARIOS)}")
    parser.add_argument("--jobs", type=int, default=5, help="how many scenarios run at once")
    parser.add_argument("--application", type=pathlib.Path, default=ROOT / "build/beam/ram",
                        help="the built Erlang application")
    options = parser.parse_intermixed_args()
    scenarios = {}
    for name in options.names or [*procedures.SCENARIOS, *(f"seed-{seed}" for seed in SEEDS)]:
        if name.startswith("seed-") and name[5:].isdecimal():
            scenarios[name] = sequences.play, (int(name[5:]),), sequences.MACHINES, 5
        elif name in procedures.SCENARIOS:
            scenarios[name] = procedures.SCENARIOS[name]
        else:
            parser.error(f"there is no scenario {name}; --help lists them")
    if os.getppid() != 0:
        parser.error("this needs namespaces of its own; start tests/kubernetes/run")

    os.umask(0o022)
    folder = ROOT / "build/test/kubernetes"
    shutil.rmtree(folder, ignore_errors=True)
    images = make_images(folder, options, scenarios)
    plane = ControlPlane(folder / "control-plane")
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        passed = sum(pool.map(lambda each: run(plane, folder, images, *each), scenarios.items()))
    print(f"{passed} passed, {len(scenarios) - passed} failed")
    return 0 if passed == len(scenarios) else 1


if __name__ == "__main__":
    sys.exit(main())
