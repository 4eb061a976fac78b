%% Deploys as platforms do them: releases with a data_dir, under load, stopped by SIGTERM. The next
%% step starts as soon as a new node is ready. No call may fail, and no write may be lost.
%%
%% With RAM_LONG, `mix release' builds the release, the load is higher, and each case runs with
%% three and five nodes, three times in a row.
-module(ram_deploy_SUITE).

-compile([export_all, nowarn_export_all]).

-import(ram_test_release, [ask/3, await/2, stop/1, unique/1]).

all() ->
    case is_long() of
        true -> [rolling, rolling_under_new_names, blue_green, blue_green_one_by_one];
        false -> [one_deploy_of_each_kind]
    end.

is_long() ->
    os:getenv("RAM_LONG", "") =/= "".

init_per_suite(Config) ->
    Folder = filename:join(proplists:get_value(priv_dir, Config), "release"),
    ok = filelib:ensure_path(Folder),
    Command = case is_long() of true -> mix_release(Folder); false -> otp_release(Folder) end,
    [{command, Command} | Config].

end_per_suite(_) ->
    ok.

end_per_testcase(_, _) ->
    ram_test_release:print_output().

one_deploy_of_each_kind(Config) ->
    deploy([fun roll/1, fun roll_and_rename/1, fun replace/1], 3, Config).

rolling(Config) -> repeat(fun roll/1, Config).
rolling_under_new_names(Config) -> repeat(fun roll_and_rename/1, Config).
blue_green(Config) -> repeat(fun replace/1, Config).
blue_green_one_by_one(Config) -> repeat(fun replace_one_by_one/1, Config).

repeat(Deploy, Config) ->
    [deploy([Deploy, Deploy, Deploy], Size, Config) || Size <- [3, 5]].

deploy(Deploys, Size, Config) ->
    Folder = filename:join(proplists:get_value(priv_dir, Config), unique("cluster")),
    ok = filelib:ensure_path(filename:join(Folder, "ledger")),
    Base = #{command => proplists:get_value(command, Config), folder => Folder,
             expect => Size div 2 + 1},
    First = start([on_new_volume(Base) || _ <- lists:seq(1, Size)]),
    ram_test:eventually(fun() -> all_vote(First) end),
    Last = lists:foldl(fun(Deploy, Nodes) -> Deploy(Nodes) end, First, Deploys),
    [ask(Node, "pause", "paused") || Node <- Last],
    [ask(Node, "check", "checked") || Node <- Last],
    stop(Last).

%% A cluster that is deployed has run for a while.
all_vote([Node | _] = Nodes) ->
    ask(Node, "voters", "voters ") =:= integer_to_list(length(Nodes)).

%% The deploys

roll(Nodes) ->
    lists:append([restart(Node, Node) || Node <- Nodes]).

roll_and_rename(Nodes) ->
    lists:append([restart(Node, Node#{name := unique("app")}) || Node <- Nodes]).

restart(Old, New) ->
    stop([Old]),
    start([New]).

replace(Blue) ->
    Green = start(lists:map(fun on_new_volume/1, Blue)),
    stop(Blue),
    Green.

replace_one_by_one(Blue) ->
    Green = start(lists:map(fun on_new_volume/1, Blue)),
    [stop([Node]) || Node <- Blue],
    Green.

%% Nodes

on_new_volume(Node) ->
    Node#{name => unique("app"), volume => unique("volume")}.

start(Nodes) ->
    Started = [Node#{port => open(Node)} || Node <- Nodes],
    [await(Node, "ready") || Node <- Started],
    Started.

open(#{command := [Program | Arguments], folder := Folder, name := Name} = Node) ->
    Settings = io_lib:format("-name ~s@127.0.0.1 -setcookie test -ram expect ~b data_dir '\"~s\"'",
                             [Name, map_get(expect, Node), map_get(volume, Node)]),
    Environment = [{"ERL_ZFLAGS", lists:flatten(Settings)}, {"RELEASE_DISTRIBUTION", "none"},
                   {"RELEASE_COOKIE", "test"}, {"LEDGER", "ledger"},
                   {"WORKERS", case is_long() of true -> "8"; false -> "1" end}],
    ram_test_release:open(Program, Arguments, Environment, Folder).

%% Releases. Both boot in embedded mode. These return the command that starts one.

otp_release(Folder) ->
    Applications = [kernel, stdlib, crypto, ram],
    [application:load(Name) || Name <- Applications],
    Write = fun(File, Term) ->
        ok = file:write_file(filename:join(Folder, File), io_lib:format("~p.~n", [Term]))
    end,
    Write("service.app", {application, service,
                          [{description, ""}, {vsn, "1"}, {modules, [ram_test_service]},
                           {registered, []}, {applications, Applications},
                           {mod, {ram_test_service, []}}]}),
    {ok, _} = file:copy(code:which(ram_test_service),
                        filename:join(Folder, "ram_test_service.beam")),
    Versions = [{Name, element(2, application:get_key(Name, vsn))} || Name <- Applications],
    Write("service.rel", {release, {"service", "1"}, {erts, erlang:system_info(version)},
                          Versions ++ [{service, "1"}]}),
    Boot = filename:join(Folder, "service"),
    {ok, _, _} = systools:make_script(Boot, [{path, [Folder]}, local, silent, no_warn_sasl]),
    [os:find_executable("erl"), "-noshell", "-mode", "embedded", "-boot", Boot].

mix_release(Folder) ->
    [ram_test_release:build(Folder, ":ram_test_service", "ram_test_service.erl"), "start"].
