"""What a page takes for granted before a block, and what its prose tells the reader to do.

A mark names the methods that have `@step`, with `-` for `_`. Nodes start with the ram.toml of
deploy.md, in a shell that is set up as that page says. n1 to n3 are the cluster, or shard a; b1
to b3 are shard b.
"""

import os
import pathlib
import re
import shlex
import shutil
import signal

import marks
import nodes
from deployment import Deployment, Server, flag, on_loopback
from terminal import comment_of

DEPLOY = marks.ROOT / "docs/operating/deploy.md"
BUILD = pathlib.Path(os.environ.get("RAM_BUILD_DIR", "build/release")).resolve()
SUBNETS = {"n": 0, "a": 0, "b": 1, "c": 2, "d": 3}  # by the first letter of a node's name
# Programs that keep running, and what they print when the reader goes on.
BACKGROUND = {r"\./run": "Ctrl-C stops", "ram load --follow": r"\blag \d",
              "valkey-server": "Ready to accept", "celery": r"\[queues\]"}


def step(method):
    method.is_step = True
    return method


def steps_of(*owners):
    return {name.replace("_", "-"): getattr(owner, name) for owner in owners for name in dir(owner)
            if getattr(getattr(owner, name), "is_step", False)}


class Scene:
    def __init__(self, terminal, mode, programs):
        """`programs` is the first folder in the terminal's PATH."""
        self.terminal, self.mode, self.programs = terminal, mode, programs
        self.deployment = Deployment()
        self._jobs = {}  # by the name of the node

    # ---- typing ----

    def type(self, command):
        if command.startswith("ram serve") and "--check-config" not in command:
            self._serve_as_written(command)
            return
        for program, ready in BACKGROUND.items():
            if re.match(program, command):
                for job in self._jobs_of(program):  # typed into the same terminal
                    self.terminal.wait_for_end(job)
                self.terminal.wait_for_output(self.terminal.start(command), ready)
                return
        self.terminal.run(command)

    def _jobs_of(self, program):
        return [job for job in self.terminal.jobs if re.match(program, job.command)]

    def _serve_as_written(self, command):
        """A comment such as `# and n2, n3` repeats the command with their names and addresses."""
        name = flag(command.split(), "--name", "n1")
        others = re.match(r"and (\w\d(, \w\d)*)", comment_of(command))
        names = [name, *(others[1].split(", ") if others else ())]
        for each in names:
            self._serve(each, command.replace(f"--name {name}", f"--name {each}").replace(
                f"listen {self._host(name)}:", f"listen {self._host(each)}:"))
        self._wait_for(names, serving="--shard" not in command)  # a shard waits for `ram shard`

    # ---- nodes ----

    def _host(self, name):
        return f"10.0.{SUBNETS[name[0]]}.{name[1]}"

    def _peers(self, letter):
        return ",".join(f"{self._host(f'{letter}{number}')}:7379" for number in (1, 2, 3))

    def _configure(self, name):
        """Writes the ram.toml of deploy.md, changed for that node as the page says, and returns its
        path. Only n1 has the unit's file name. All nodes share one loopback device here."""
        host = self._host(name)
        text = marks.fenced(DEPLOY, 'name = "n1"')
        text = text.replace("n1", name).replace('listen = "10.0.0.1', f'listen = "{host}')
        text = text.replace("127.0.0.1", on_loopback(host))
        text = re.sub(r"10\.0\.0(?=\.\d:7379)", host.rpartition(".")[0], text)  # the shard's list
        if self.mode != "durable":
            text = re.sub(r"(?m)^data-dir .*\n", "", text)
        path = pathlib.Path(f"/etc/ram/{'ram' if name == 'n1' else name}.toml")
        path.write_text(text)
        self._certify(name)
        return path

    def _certify(self, name):
        """Creates that node's certificate with the loop of deploy.md, unless it has one."""
        if not os.path.exists(f"/etc/ram/{name}.pem"):
            loop = marks.fenced(DEPLOY, "/CN=n$n").replace("in 1 2 3", "in 1")
            loop = loop.replace("n$n", name).replace("10.0.0.$n", self._host(name))
            self.terminal.run(f"(cd /etc/ram\n{loop})")

    def _options(self, name, given):
        """$OPTIONS: the node's file, and its shard unless the command has `given` that."""
        options = f"--config {self._configure(name)}"
        if self.mode != "sharded" or "--shard" in given:
            return options
        if name[0] == "n":
            return f"{options} --shard a"
        return f"{options} --shard {name[0]} --split-from {self._peers('a')}"

    def _serve(self, name, command):
        if "$OPTIONS" in command:
            self.terminal.run(f"OPTIONS='{self._options(name, command.split())}'")
        self._jobs[name] = self.terminal.start(command)

    def _launch(self, names, flags=()):
        for name in names:
            self._serve(name, f"ram serve $OPTIONS {shlex.join(flags)}")

    def _node(self, name):
        job = self._jobs[name]
        return nodes.wait_until(lambda: job.check_runs() or self.deployment.node_of(job.pid),
                                f"{name} runs")

    def _wait_for(self, names, serving=True):
        def is_ready(name):
            node = self._node(name)
            state = node.status().get("state")
            return state == "ok" and node.answers() if serving else state
        for name in names:
            nodes.wait_until(lambda: is_ready(name), f"{name} is ready")

    def _signal(self, names, number):
        for name in names:
            job = self._jobs.pop(name)
            os.kill(job.pid, number)
            self.terminal.wait_for_end(job)

    # ---- scenes ----

    @step
    def empty(self):
        """A machine with ram installed."""

    @step
    def prepared(self):
        """The files and variables of deploy.md and shards.md exist."""
        secrets, ca = (marks.fenced(DEPLOY, text) for text in ("mkdir -p /etc/ram", "/CN=ram-ca"))
        self.terminal.run(f"(\n{secrets}{ca})")
        self.terminal.run(marks.fenced(DEPLOY, "export RAM_ADDRESS"))
        self.terminal.run(" ".join(f"{shard.upper()}={self._peers(shard)}" for shard in "abcd"))

    @step
    def repository(self):
        """`URL` is a repository with the real ./run, in which the build is already done."""
        tree = self.directory() / "URL"
        for name, target in (("build/release/ram", self.programs / "ram"),
                             ("build/preview/ram", self.programs / "ram"),
                             ("build/release/examples", BUILD / "examples"),
                             ("scripts/install_packages", shutil.which("true"))):
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            (tree / name).symlink_to(target)
        shutil.copy(marks.ROOT / "run", tree)
        (self.programs / "cmake").symlink_to(shutil.which("true"))
        self.terminal.run("(cd URL; git init -q; git add .\n"
                          "git -c user.name=test -c user.email=test@localhost commit -qm ram)")

    @step
    def checkout(self):
        self.repository()
        self.terminal.run("cd URL")

    @step
    def running(self, *flags):
        """Three nodes, or two shards of three, with some keys."""
        self.prepared()
        self._launch(["n1", "n2", "n3"] + ["b1", "b2", "b3"] * (self.mode == "sharded"), flags)
        self._wait_for(["n1", "n2", "n3"], serving=self.mode != "sharded")
        if self.mode == "sharded":
            # Version 0.5.0, which also runs this, does not read the variables.
            self.terminal.run("ram shard init a b $RAM_ADDRESS --tls-ca $RAM_CA_FILE")
        self.seed()

    @step
    def local(self):
        """The same: commands without an address go to n1."""
        self.running()

    @step
    def one_dead(self):
        self.running()
        self._signal(["n3"], signal.SIGKILL)
        nodes.wait_until(lambda: (status := self._node("n1").status()).get("state") == "ok"
                         and status["health"] == "degraded", "n1 serves, and misses n3")

    @step
    def quorum_lost(self):
        self.running()
        self.lose_quorum("n")

    @step
    def erlang(self):
        """An Erlang VM runs a node at 10.0.0.1:41234, with the file `secret`."""
        source, application = marks.ROOT / "beam/src", self.directory() / "ram"
        disk = "-ram data_dir '\"vm\"'" if self.mode == "durable" else ""
        self.terminal.run(f"""
            mkdir -p ram/ebin ram/priv; ln -s {BUILD}/ram_nif.so ram/priv
            erlc -o ram/ebin {source}/*.erl; cp {source}/ram.app.src ram/ebin/ram.app
            (umask 077; openssl rand -hex 32 > secret)""")
        vm = self.terminal.start(
            f"erl -noshell -pa {application}/ebin -ram ip '{{10,0,0,1}}' -ram port 41234 {disk}"
            """ -ram secret_file '"secret"' -eval '{ok, _} = application:ensure_all_started(ram),"""
            """ ok = ram:start_cluster([node()]), ok = ram:put(<<"color">>, <<"green">>),"""
            """ io:format("stored~n")'""")
        self.terminal.wait_for_output(vm, "^stored")
        self.deployment.seeds = {"color": b"green"}

    # ---- what the reader does ----

    def directory(self):
        return pathlib.Path(self.terminal.run("pwd").strip())

    @step
    def services(self, *names):
        """Runs what the systemd unit runs; without names, for each node."""
        for name in names or ("n1", "n2", "n3"):
            self._jobs[name] = self.terminal.start(f"ram serve --config {self._configure(name)}")

    @step
    def require_certificates(self, name):
        """Restarts the node with mutual TLS, which refuses `ram` without a certificate."""
        self.restart(name, "--tls-ca", "/etc/ram/ca.pem", "--tls-auth-clients", "required")
        self.terminal.run(f"ram status {self._host(name)}:6379     # exits 1")

    @step
    def seed(self):
        self.deployment.wait_healthy()
        self.deployment.seed()

    @step
    def flush(self):
        self.deployment.seeds = {}
        for cluster in self.deployment.clusters():
            cluster[0].ask("FLUSHALL")

    @step
    def redis(self, *words):
        self.deployment.call(*words)

    @step
    def shell(self, command):
        self.terminal.run(command)

    @step
    def old_backup(self):
        """/var/lib/ram/backup.ram lacks the key `newer`. n1's directory has a copy of it."""
        self.terminal.run("ram dump --output /var/lib/ram/backup.ram")
        self.terminal.run("cp /var/lib/ram/backup.ram /var/lib/ram/n1")
        self.redis("SET", "newer", "1")

    @step
    def log_in(self, user, password):
        """For `--askpass`, and for the checks. `password` can name a file."""
        file = self.directory() / password
        self.deployment.logins.insert(0, (user, file.read_text().strip() if file.exists()
                                          else password))

    @step
    def stop(self, *names):
        """Without names, all nodes."""
        self._signal(names or list(self._jobs), signal.SIGTERM)

    @step
    def start(self, name, *flags):
        self._launch([name], flags)
        self._wait_for([name])

    @step
    def restart(self, name, *flags):
        self.stop(name)
        self.start(name, *flags)
        self.deployment.wait_healthy()

    @step
    def wipe(self, name):
        self.terminal.run(f"rm -rf /var/lib/ram/{name}")

    @step
    def lose_quorum(self, letter):
        """Nodes 2 and 3 die at once, and lose their directories."""
        self.deployment.wait_healthy()
        dead = [f"{letter}2", f"{letter}3"]
        for name in dead:  # or the first one's crash could be handled in time
            os.kill(self._jobs[name].pid, signal.SIGSTOP)
        self._signal(dead, signal.SIGKILL)
        self.terminal.run(f"rm -rf /var/lib/ram/{letter}[23]")
        self.reports(f"{letter}1", "state", "no-quorum")

    @step
    def recover(self, letter):
        self.terminal.run(f"ram recover {self._host(f'{letter}1')}:6379 --others-are-dead")
        self.start_the_dead(letter)

    @step
    def start_the_dead(self, letter):
        dead = [f"{letter}2", f"{letter}3"]
        self._launch(dead)
        self._wait_for(dead, serving=False)

    @step
    def repair_if_sharded(self):
        if self.mode == "sharded":
            self.terminal.run("ram shard repair 10.0.0.1:6379")

    @step
    def kill_as_printed(self):
        """Kills the leader, by the command that ./run prints."""
        (run,) = self._jobs_of(r"\./run")
        self.terminal.run(re.search(r"kill -9 \d+", run.output())[0])

    @step
    def restart_as_printed(self):
        """Starts the node that was killed, by the command that ./run prints."""
        (run,) = self._jobs_of(r"\./run")
        advice = r"start it again, in another terminal: (.*)\n"
        self.terminal.wait_for_output(run, advice)
        job = self.terminal.start(re.search(advice, run.output())[1])
        self.terminal.wait_for_output(job, "clients at")

    @step
    def celery_app(self):
        """app.py has the page's settings, the password and TLS, and a task that prints."""
        settings = marks.fenced(marks.ROOT / "docs/programming/queues.md", "app.conf.update")
        (self.directory() / "app.py").write_text(f"""import celery, os
app = celery.Celery("app")
{settings}
app.conf.broker_password = password = os.environ["REDISCLI_AUTH"]
app.conf.broker_use_ssl = tls = {{"ssl_ca_certs": os.environ["RAM_CA_FILE"]}}
app.conf.broker_transport_options["sentinel_kwargs"] = {{"password": password, "ssl": True, **tls}}
@app.task(name="greet")
def greet():
    print("the job has run")
""")
        self.terminal.run("celery -A app call greet")

    # ---- checks ----

    @step
    def prints(self, text):
        nodes.wait_until(lambda: any(text in output for _, output in self.terminal.outputs()),
                         f"a command prints: {text}")

    @step
    def ends(self, program):
        (job,) = self._jobs_of(program)
        self.terminal.wait_for_end(job)

    @step
    def reports(self, name, field, value):
        nodes.wait_until(lambda: str(self._node(name).status().get(field)) == value,
                         f"{name} reports {field} {value}")

    @step
    def lacks(self, key):
        if self.deployment.call("EXISTS", key):
            raise AssertionError(f"the key {key} exists")

    @step
    def has_the_keys(self, address):
        with Server(address).connect() as client:
            found = {key.decode(): client.call("GET", key) for key in client.call("KEYS", "*")}
        if found != self.deployment.seeds:
            raise AssertionError(f"the server at {address} has other keys: {found}")
