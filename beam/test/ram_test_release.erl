%% Builds releases, and talks to them in lines. A node is a map with its `name' and `port'. The test
%% fails when any node prints a line that starts with `failed'.
-module(ram_test_release).

-export([build/3, unique/1, open/4, stop/1, kill/1, ask/3, await/2, print_output/0]).

-include_lib("stdlib/include/assert.hrl").

-define(PATIENCE_MS, 90000).

%% Runs `mix release' on an application with this callback module, whose source is in beam/test.
%% Returns the release's script.
build(Folder, Module, Source) ->
    Root = os:getenv("RAM_SOURCE_DIR"),
    ok = file:write_file(filename:join(Folder, "mix.exs"), ["
        defmodule Service.MixProject do
          use Mix.Project
          def project, do: [app: :service, version: \"1.0.0\", deps: [ram: [path: \"", Root, "\"]]]
          def application, do: [mod: {", Module, ", []}]
        end"]),
    Sources = case filename:extension(Source) of ".erl" -> "src"; ".ex" -> "lib" end,
    ok = filelib:ensure_path(filename:join(Folder, Sources)),
    {ok, _} = file:copy(filename:join([Root, "beam/test", Source]),
                        filename:join([Folder, Sources, Source])),
    Nif = filename:join(code:priv_dir(ram), "ram_nif.so"),
    {ok, Library} = file:read_file(Nif),
    Output = os:cmd(io_lib:format("cd '~ts' && RAM_NIF='~ts' RAM_NIF_SHA256=~s MIX_ENV=prod "
                                  "MIX_HOME=home mix release --path built",
                                  [Folder, Nif, binary:encode_hex(crypto:hash(sha256, Library))])),
    Program = filename:join(Folder, "built/bin/service"),
    ?assert(filelib:is_regular(Program), Output),
    Program.

unique(Prefix) ->
    Prefix ++ integer_to_list(erlang:unique_integer([positive, monotonic])).

open(Program, Arguments, Environment, Folder) ->
    open_port({spawn_executable, Program}, [{args, Arguments}, {env, Environment}, {cd, Folder},
                                            {line, 10000}, stderr_to_stdout, exit_status]).

stop(Nodes) ->
    signal("TERM", Nodes),
    [?assertEqual({exit_status, 0}, await(Node, exit)) || Node <- Nodes].

kill(Node) ->
    signal("KILL", [Node]),
    {exit_status, _} = await(Node, exit).

signal(Signal, Nodes) ->
    Pids = [[" ", integer_to_list(Pid)]
            || #{port := Port} <- Nodes, {os_pid, Pid} <- [erlang:port_info(Port, os_pid)]],
    "" = os:cmd(lists:flatten(["kill -", Signal | Pids])).

ask(#{port := Port} = Node, Question, Answer) ->
    true = port_command(Port, [Question, $\n]),
    await(Node, Answer).

%% Returns the rest of the node's next line with this prefix. All other lines go to the test's log.
await(#{port := Port, name := Name} = Node, Prefix) ->
    receive
        {_, {data, {_, "failed " ++ Details}}} ->
            ct:fail("a call failed: ~ts", [Details]);
        {Port, {data, {_, Line}}} ->
            case is_list(Prefix) andalso string:prefix(Line, Prefix) of
                Rest when is_list(Rest) -> Rest;
                _ -> io:format("~w: ~s~n", [Port, Line]), await(Node, Prefix)
            end;
        {Port, Exit} when Prefix =:= exit ->
            Exit;
        {Port, Exit} ->
            ct:fail("~s has ended with ~w", [Name, Exit])
    after ?PATIENCE_MS -> ct:fail("~s did not reach ~p", [Name, Prefix])
    end.

%% The lines that no `await/2' has taken.
print_output() ->
    [io:format("~w: ~s~n", [Port, Line]) || {Port, {data, {_, Line}}} <- ram_test:messages()].
